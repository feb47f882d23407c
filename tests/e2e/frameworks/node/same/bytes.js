const zlib = require("node:zlib");
const { StringDecoder } = require("node:string_decoder");
const { Readable } = require("node:stream");
const { buffer } = require("node:stream/consumers");

const text = "aé€😀\ud800ÿ\0";
for (const encoding of ["utf8", "latin1", "ascii", "utf16le", "hex", "base64", "base64url"]) {
  const [bytes, room] = [Buffer.from(text, encoding), Buffer.alloc(5)];
  console.log(encoding, bytes, Buffer.from(text).toString(encoding, 1, 9), room.write(text, encoding), room);
}
const bytes = Buffer.from("one two one");
console.log(
  bytes.indexOf("one", 1),
  bytes.lastIndexOf("one"),
  bytes.includes("x"),
  bytes.indexOf(32, -4),
  bytes.indexOf(""),
);
console.log(
  bytes.slice(-3).toString(),
  Buffer.isBuffer(bytes.subarray(1)),
  Buffer.concat([bytes, bytes], 13).toString(),
);
console.log(
  bytes.copy(bytes, 8, 4),
  `${bytes}`,
  Buffer.from("YW Jj\nZA", "base64"),
  Buffer.from("0fzz", "hex"),
  bytes.readBigUInt64BE(),
);
console.log(
  Buffer.alloc(5, "ab"),
  Buffer.byteLength(text),
  Buffer.compare(bytes, Buffer.from("p")),
  JSON.stringify(bytes.subarray(0, 2)),
);
const decoder = new StringDecoder();
console.log([...Buffer.from("€a")].map((byte) => decoder.write(Buffer.of(byte))));

const data = Buffer.from(Array.from({ length: 60_000 }, (_, index) => (index * index) % 251).join());
const pairs = { gzip: "gunzip", deflate: "unzip", deflateRaw: "inflateRaw", brotliCompress: "brotliDecompress" };
const create = (name, options) => zlib[`create${name[0].toUpperCase()}${name.slice(1)}`](options);

(async () => {
  for (const [pack, unpack] of Object.entries(pairs)) {
    const fast = { params: { [zlib.constants.BROTLI_PARAM_QUALITY]: 4 } };
    const options = pack === "brotliCompress" ? fast : {};
    const packed = zlib[`${pack}Sync`](data, options);
    const streamed = await buffer(Readable.from([data, data]).pipe(create(pack, options)).pipe(create(unpack)));
    const cut = await buffer(Readable.from([packed.subarray(0, 200)]).pipe(create(unpack))).catch(
      (error) => error.code,
    );
    console.log(pack, zlib[`${unpack}Sync`](packed).equals(data), streamed.equals(Buffer.concat([data, data])), cut);
  }
  console.log(`${zlib.gunzipSync(Buffer.concat([zlib.gzipSync("a"), zlib.gzipSync("b")]))}`);
  console.log(`${zlib.gunzipSync(Buffer.from("H4sIAAAAAAAAA8vIBACsKpPYAgAAAA==", "base64"))}`);
  zlib.inflate("no data", (error) => console.log(error.code));
})();
