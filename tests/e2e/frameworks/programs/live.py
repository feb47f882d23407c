"""An ASGI application with shared state, a background task, WebSockets and a small pool of connections."""

import asyncio
from contextlib import asynccontextmanager

from sqlalchemy import create_engine, text
from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.responses import PlainTextResponse
from starlette.routing import Route, WebSocketRoute

engine = create_engine("sqlite:////tmp/live.db", pool_size=2, max_overflow=0)
clients = set()
ticks = 0


async def tick():
    global ticks
    while True:
        ticks += 1
        await asyncio.sleep(0.05)


@asynccontextmanager
async def lifespan(app):
    task = asyncio.create_task(tick())
    yield
    task.cancel()
    print("live has shut down")


async def query(request):
    """Holds its connection while other requests run, as a dependency of FastAPI does."""
    connection = await run_in_threadpool(engine.connect)
    try:
        await asyncio.sleep(0.02)
        return PlainTextResponse(str(await run_in_threadpool(connection.scalar, text("SELECT 42"))))
    finally:
        await run_in_threadpool(connection.close)


async def write(request):
    """Holds the lock of the file in the same way."""
    connection = await run_in_threadpool(engine.connect)
    try:
        await run_in_threadpool(connection.execute, text("CREATE TABLE IF NOT EXISTS visits (n)"))
        await run_in_threadpool(connection.execute, text("INSERT INTO visits VALUES (1)"))
        await asyncio.sleep(0.01)
        await run_in_threadpool(connection.commit)
        return PlainTextResponse("42")
    finally:
        await run_in_threadpool(connection.close)


async def chat(socket):
    await socket.accept()
    clients.add(socket)
    try:
        async for message in socket.iter_text():
            for client in list(clients):
                await client.send_text(message)
    finally:
        clients.remove(socket)


class Echo:
    """Returns each part of the body when it arrives."""

    async def __call__(self, scope, receive, send):
        await send({"type": "http.response.start", "status": 200})
        has_more = True
        while has_more:
            part = await receive()
            has_more = part.get("more_body", False)
            await send({"type": "http.response.body", "body": part.get("body", b""), "more_body": has_more})


routes = [
    Route("/echo", Echo()),
    Route("/", lambda request: PlainTextResponse(str(ticks))),
    Route("/fail", lambda request: 1 / 0),
    Route("/query", query),
    Route("/write", write),
    WebSocketRoute("/chat", chat),
]
app = Starlette(routes=routes, lifespan=lifespan)
