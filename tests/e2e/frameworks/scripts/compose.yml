services:
  web:
    build: .
    image: app
    command: npm start
    ports: ["8000:80"]
    x-minicloud: { instances: auto }
  worker:
    image: app
    entrypoint: ./entry.sh
    command: node worker.js
    depends_on: [web]
