name: example-app

services:
  app:
    build: .
    # Put your public name into compose.production.yml, which only `minicloud deploy` reads.
    x-routes:
      - example-app.localhost,compress=gzip
    restart: always
    environment:
      DATABASE_URL: http://db
    depends_on:
      migrate:
        condition: service_completed_successfully

  # Applies the new files of the folder before the application starts.
  migrate:
    build: migrations
    environment:
      DATABASE_URL: http://db
    depends_on: [db]
    restart: "no"
    deploy:
      mode: replicated-job

  # Open a prompt with: minicloud sql db
  db:
    image: sqlite
    volumes:
      - data:/data
    restart: always

volumes:
  data:
    # As soon as the cluster has a second node, the data survives the loss of one.
    x-minicloud:
      copies: 2
