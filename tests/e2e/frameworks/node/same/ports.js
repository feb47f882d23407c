// MessageChannel within one thread.
const { receiveMessageOnPort } = require("node:worker_threads");

const { port1, port2 } = new MessageChannel();
const sent = { list: [1] };
port1.postMessage(sent);
port1.postMessage("second");
sent.list.push(2);
console.log(JSON.stringify(receiveMessageOnPort(port2)));

port2.on("message", (value) => (console.log(value), port2.postMessage("answer")));
port1.onmessage = ({ data }) => (console.log(data), port1.close());
port2.on("close", () => console.log("closed"));

new MessageChannel().port1.on("message", () => {}).unref();
