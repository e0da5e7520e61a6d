/** `redis_server.js HOST REDIS`: the chat server of docs/socket-io.md with the Redis adapter. */
import { createServer } from "node:http";
import process from "node:process";
import { createAdapter } from "@socket.io/redis-adapter";
import { Redis } from "ioredis";
import { Server } from "socket.io";

const [host, redis] = process.argv.slice(2);
const adapter = createAdapter(new Redis(redis), new Redis(redis));
const io = new Server(createServer().listen(8080, host), { adapter });

io.on("connection", (socket) => {
  socket.on("chat", (line) => io.emit("chat", line));
});
