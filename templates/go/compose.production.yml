# `minicloud deploy` adds this file to compose.yml.
services:
  app:
    # Point these names at your nodes. The cluster gets their certificates from Let's Encrypt.
    # x-routes:
    #   - example-app.example.com,compress=gzip
    #   - www.example-app.example.com,redirect=example-app.example.com
    deploy:
      replicas: 2
