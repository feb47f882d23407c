import express from "express";
import { createClient } from "redis";

const redis = createClient({ url: "redis://redis" }).on("error", console.error);
await redis.connect();

// The tests read the names of DockerCoins.
const counter = async () => ({ hashes: await redis.get("throws"), now: Date.now() / 1000 });
express()
  .get("/json", (_request, response, next) => counter().then((body) => response.json(body), next))
  .listen(80);
