# The test names the server in compose.override.yml.
name: shop

services:
  redis:
    image: redis:7-alpine

  celery:
    build: .
    command: celery --app jobs worker --concurrency 4 --loglevel info
    depends_on: [redis]

  beat:
    build: .
    command: celery --app jobs beat --loglevel info
    depends_on: [redis]

  rq:
    build: .
    command: rq worker --url redis://redis/1 --with-scheduler
    depends_on: [redis]

  huey:
    build: .
    command: huey_consumer jobs.huey --workers 4 --worker-type process
    depends_on: [redis]
