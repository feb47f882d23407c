services:
  web:
    build: .
    ports: ["8000:80"]
    deploy: {replicas: 2}
    depends_on: [redis]
    x-minicloud:
      egress: ["wttr.in:443"]
      keyvalue: {sessions: "redis://redis:6379"}

  redis:
    image: redis
    command: redis-server --appendonly yes
    volumes: ["sessions:/data"]
    x-minicloud: {egress: none}

volumes:
  sessions:
