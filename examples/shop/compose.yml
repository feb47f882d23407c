# Run it with `minicloud compose up`. docs/start/shop.md explains this file.
services:
  web:
    build: web
    image: shop-web
    x-routes: ["${DOMAIN:-shop.localhost}"]
    environment:
      API_URL: https://${DOMAIN:-shop.localhost}/api
    depends_on: [api]
    deploy: {replicas: 2}
    x-minicloud:
      keyvalue: {sessions: "redis://redis/0"}
      egress: none

  api:
    build: api
    image: shop-api
    x-routes: ["${DOMAIN:-shop.localhost}/api"]
    environment:
      RATES_URL: https://api.frankfurter.dev/v1/latest
    depends_on:
      seed: {condition: service_completed_successfully}
    x-minicloud:
      keyvalue: {catalogue: "redis://redis/1"}
      egress: ["api.frankfurter.dev:443"]

  seed:
    build: seed
    image: shop-seed
    depends_on:
      redis: {condition: service_healthy}
    deploy: {mode: replicated-job}
    x-minicloud:
      keyvalue: {catalogue: "redis://redis/1"}
      egress: none

  redis:
    image: redis
    volumes: ["data:/data"]
    healthcheck: {test: redis-cli ping, interval: 1s}
    x-minicloud: {egress: none}

volumes:
  data:
