"""The application that the build finds. It keeps notes in its memory, and counts in the background."""

import asyncio
import contextlib
import threading

from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.responses import PlainTextResponse
from starlette.routing import Route

notes, local = [], threading.local()


async def tick():
    await asyncio.sleep(0.5)
    print("the task has run", flush=True)


@contextlib.asynccontextmanager
async def lifespan(app):
    task = asyncio.create_task(tick())
    yield
    task.cancel()
    print("the application has shut down", flush=True)


async def add(request):
    user = request.query_params.get("user", "")
    notes.append(user)
    await run_in_threadpool(setattr, local, "user", user)
    await asyncio.sleep(0.1)
    return PlainTextResponse(await run_in_threadpool(getattr, local, "user"))


async def later(request):
    notes.append(asyncio.create_task(asyncio.sleep(600)))
    return PlainTextResponse("accepted")


routes = [Route("/", add), Route("/later", later), Route("/count", lambda request: PlainTextResponse(str(len(notes))))]
app = Starlette(routes=routes, lifespan=lifespan)
