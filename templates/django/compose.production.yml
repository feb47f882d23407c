# `minicloud deploy` adds this file to compose.yml.
services:
  web:
    # Point these names at your nodes. The cluster gets their certificates from Let's Encrypt.
    # x-routes:
    #   - example-app.example.com,compress=gzip
    #   - www.example-app.example.com,redirect=example-app.example.com
    environment:
      # ALLOWED_HOSTS: example-app.example.com
      SECRET_KEY: ${SECRET_KEY:?put a long random text into .env, as README.md shows}
    deploy:
      replicas: 2
