"""The server side of ASGI 3: HTTP and lifespan. It serves the applications for which Uvicorn does not run.

Each instance has one event loop, which runs only while the instance handles a request.
"""

import asyncio
import contextlib
import sys
from collections.abc import Callable
from select import POLLIN, POLLOUT
from typing import Any
from urllib.parse import unquote

from . import polling
from .exchange import ClientDisconnected, Exchange

# How long an instance waits for tasks that a request has started and left running.
LEFTOVER_SECONDS_MAX = 5.0
# How often the server checks whether the client still reads the response. WASI has no event for that.
CLIENT_CHECK_SECONDS = 1.0
# How long an application has to learn that its client has left, before it is cancelled.
CANCEL_AFTER_SECONDS = 0.25
# Nothing is written for HEAD, so without this limit an endless stream would never end.
DISCARDED_CHUNKS_MAX = 16

Message = dict[str, Any]


class Server:
    def __init__(self, application: Callable[..., Any]) -> None:
        self.application = application
        self.state: dict[str, Any] = {}
        self.loop = asyncio.new_event_loop()
        asyncio.set_event_loop(self.loop)

        self.events: asyncio.Queue[Message] = asyncio.Queue()
        self.startup: asyncio.Future[None] = self.loop.create_future()
        self.shutdown: asyncio.Future[None] = self.loop.create_future()
        self.lifespan = self.loop.create_task(self.run_lifespan())
        self.loop.run_until_complete(self.startup)

    def has_background_tasks(self) -> bool:
        return bool(asyncio.all_tasks(self.loop) - {self.lifespan})

    def shut_down(self) -> None:
        self.events.put_nowait({"type": "lifespan.shutdown"})
        self.loop.run_until_complete(self.shutdown)

        if tasks := asyncio.all_tasks(self.loop):
            for task in tasks:
                task.cancel()
            self.loop.run_until_complete(asyncio.wait(tasks, timeout=LEFTOVER_SECONDS_MAX))

    async def run_lifespan(self) -> None:
        events = self.events
        events.put_nowait({"type": "lifespan.startup"})

        async def send(message: Message) -> None:
            if message["type"] == "lifespan.startup.complete":
                self.startup.set_result(None)
            elif message["type"] == "lifespan.startup.failed":
                reason = message.get("message", "").rstrip()
                self.startup.set_exception(RuntimeError(f"the startup of the application failed:\n{reason}"))
            elif message["type"] in ("lifespan.shutdown.complete", "lifespan.shutdown.failed"):
                sys.stderr.write(message.get("message", ""))
                self.shutdown.set_result(None)
            else:
                raise RuntimeError(f"unexpected message in the lifespan protocol: {message['type']}")

        scope = {"type": "lifespan", "asgi": {"version": "3.0", "spec_version": "2.0"}, "state": self.state}
        try:
            await self.application(scope, events.get, send)
        except Exception as error:  # noqa: BLE001
            # By the specification, an exception means that the application does not use this protocol.
            if not self.startup.done() and events.empty():
                print(f"continuing without lifespan events after {error!r}", file=sys.stderr)
        finally:
            for future in (self.startup, self.shutdown):
                if not future.done():
                    future.set_result(None)

    def handle(self, exchange: Exchange) -> None:
        connection = Connection(exchange, self.loop)
        earlier = asyncio.all_tasks(self.loop)
        try:
            self.loop.run_until_complete(self.serve(scope_of(exchange, self.state), connection))
        finally:
            connection.close()

        if leftover := asyncio.all_tasks(self.loop) - earlier:
            self.loop.run_until_complete(asyncio.wait(leftover, timeout=LEFTOVER_SECONDS_MAX))

    async def serve(self, scope: Message, connection: "Connection") -> None:
        connection.handler = asyncio.current_task()
        try:
            await self.application(scope, connection.receive, connection.send)
        except (Exception, asyncio.CancelledError):
            # Frameworks turn the loss of the client into exceptions of their own.
            if not connection.is_lost:
                raise
        if not connection.ended.is_set():
            raise RuntimeError("the application has returned without completing its response")


class Connection:
    def __init__(self, exchange: Exchange, loop: asyncio.AbstractEventLoop) -> None:
        self.exchange = exchange
        self.loop = loop
        self.number = polling.register(exchange)
        self.ended = asyncio.Event()
        self.waits: dict[int, asyncio.Event] = {}
        self.is_lost = False
        self.has_sent_body = False
        self.discarded = 0
        self.handler: asyncio.Task[Any] | None = None
        self.watch: asyncio.TimerHandle | None = None
        self.knows_of_end = False

    async def receive(self) -> Message:
        try:
            while not self.has_sent_body and not self.ended.is_set():
                data = self.exchange.read()
                if data != b"":
                    self.has_sent_body = data is None
                    return {"type": "http.request", "body": data or b"", "more_body": data is not None}
                await self.wait(POLLIN)
        except ClientDisconnected:
            self.lose()

        while not self.ended.is_set():
            if self.exchange.has_lost_client():
                self.lose()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(CLIENT_CHECK_SECONDS):
                    await self.ended.wait()
        self.knows_of_end = True
        return {"type": "http.disconnect"}

    async def send(self, message: Message) -> None:
        if self.is_lost:
            self.knows_of_end = True
            raise ClientDisconnected

        expected = "http.response.body" if self.exchange.has_started else "http.response.start"
        if message["type"] != expected or self.ended.is_set():
            raise RuntimeError(f"unexpected ASGI message: {message['type']}")
        if expected == "http.response.start":
            headers = [(name.decode("latin-1"), bytes(value)) for name, value in message.get("headers", ())]
            self.exchange.start(int(message["status"]), headers)
            return

        if data := bytes(message.get("body", b"")):
            await self.write(data)
        if not message.get("more_body"):
            self.exchange.finish()
            self.end()
            return

        self.watch = self.watch or self.loop.call_later(CLIENT_CHECK_SECONDS, self.check_client)
        if not self.exchange.has_body:
            self.discarded += 1
            if self.discarded > DISCARDED_CHUNKS_MAX:
                self.exchange.finish()
                self.lose()

    async def write(self, data: bytes) -> None:
        try:
            offset = self.exchange.write(data, 0)
            while offset < len(data):
                await self.wait(POLLOUT)
                offset = self.exchange.write(data, offset)
        except ClientDisconnected:
            self.knows_of_end = True
            self.lose()
            raise

    def check_client(self) -> None:
        """Ends a stream that waits for news, and so would learn only from its next `send` that nobody reads.

        Version 2.3 of the specification would make Starlette watch the client, but also discard the body of the request.
        """
        if not self.ended.is_set() and not self.exchange.has_body:
            self.exchange.finish()
            self.lose()
        elif not self.ended.is_set() and self.exchange.has_lost_client():
            self.lose()

        if self.is_lost:
            self.watch = self.loop.call_later(CANCEL_AFTER_SECONDS, self.cancel)
        elif not self.ended.is_set():
            self.watch = self.loop.call_later(CLIENT_CHECK_SECONDS, self.check_client)

    def cancel(self) -> None:
        if self.handler and not self.knows_of_end:
            self.handler.cancel()

    async def wait(self, event: int) -> None:
        if event not in self.waits:
            self.waits[event] = asyncio.Event()
            (self.loop.add_reader if event == POLLIN else self.loop.add_writer)(self.number, self.wake, event)
        await self.waits[event].wait()

    def wake(self, event: int) -> None:
        (self.loop.remove_reader if event == POLLIN else self.loop.remove_writer)(self.number)
        self.waits.pop(event).set()

    def lose(self) -> None:
        self.is_lost = True
        self.end()

    def end(self) -> None:
        self.ended.set()
        for event in list(self.waits):
            self.wake(event)

    def close(self) -> None:
        self.end()
        if self.watch:
            self.watch.cancel()
        del polling.sources[self.number]


def scope_of(exchange: Exchange, state: dict[str, Any]) -> Message:
    headers = [(name.encode(), value) for name, value in exchange.headers if name != "host"]
    client = exchange.client()
    return {
        "type": "http",
        "asgi": {"version": "3.0", "spec_version": "2.4"},
        "http_version": "1.1",
        "method": exchange.method,
        "scheme": exchange.scheme,
        "path": unquote(exchange.path),
        "raw_path": exchange.path.encode(),
        "query_string": exchange.query.encode(),
        "root_path": "",
        "headers": [(b"host", exchange.authority.encode()), *headers],
        "client": (client, 0) if client else None,
        "server": exchange.server(),
        "state": state.copy(),
    }
