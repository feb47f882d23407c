# An application in four languages, with the structure and the delays of DockerCoins. A player asks the dice for a throw,
# lets the judge score it, and counts that in Redis.
services:
  dice:
    build: dice
    ports: ["8001:80"]
  judge:
    build: judge
    ports: ["8002:80"]
  board:
    build: board
    ports: ["8000:80"]
  redis:
    image: redis
  player:
    build: player
