name: example-app

services:
  web:
    build: .
    # Put your public name into compose.production.yml, which only `minicloud deploy` reads.
    x-routes:
      - example-app.localhost,compress=gzip
    restart: always
    environment:
      ALLOWED_HOSTS: example-app.localhost
      DATABASE_URL: http://db
      SECRET_KEY: ${SECRET_KEY:-only-for-your-machine}
    volumes:
      - media:/app/media
    depends_on:
      migrate:
        condition: service_completed_successfully

  # Applies the new migrations once, before the application starts.
  migrate:
    build: .
    command: python manage.py migrate
    environment:
      DATABASE_URL: http://db
      SECRET_KEY: ${SECRET_KEY:-only-for-your-machine}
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

# As soon as the cluster has a second node, the data survives the loss of one.
volumes:
  data:
    x-minicloud:
      copies: 2
  media:
    x-minicloud:
      copies: 2
