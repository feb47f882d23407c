"""A Starlette application for `../check.py`."""

import asyncio
import contextlib
import hashlib
import logging
import os
import time

import httpx
import probes
import uvicorn
from starlette.applications import Starlette
from starlette.background import BackgroundTask
from starlette.middleware import Middleware
from starlette.middleware.base import BaseHTTPMiddleware
from starlette.middleware.sessions import SessionMiddleware
from starlette.responses import JSONResponse, Response, StreamingResponse
from starlette.routing import Mount, Route
from starlette.staticfiles import StaticFiles
from starlette.templating import Jinja2Templates

logging.basicConfig(level=logging.INFO)
templates = Jinja2Templates(directory="templates")


@contextlib.asynccontextmanager
async def lifespan(app):
    await asyncio.sleep(0.001)
    yield {"started": True}


def probe(request):
    return JSONResponse(getattr(probes, request.path_params["name"])())


async def instance(request):
    await asyncio.sleep(float(request.query_params.get("sleep", 0)))
    return JSONResponse(probes.INSTANCE)


async def describe(request):
    return JSONResponse(
        {
            "method": request.method,
            "rest": request.path_params["rest"],
            "query": request.query_params.get("q"),
            "header": request.headers.get("X-Test"),
            "client": request.client.host,
            "scheme": request.url.scheme,
            "host": request.url.netloc,
        }
    )


async def hello(request):
    return templates.TemplateResponse(request, "hello.html", {"name": request.query_params["name"]})


async def visits(request):
    request.session["visits"] = request.session.get("visits", 0) + 1
    response = Response(str(request.session["visits"]))
    response.set_cookie("flavor", "oat")
    return response


async def upload(request):
    async with request.form() as form:
        digest = hashlib.sha256(await form["file"].read()).hexdigest()
        return JSONResponse({"name": form["file"].filename, "title": form["title"], "sha256": digest})


async def echo(request):
    return StreamingResponse(request.stream())


async def stream(request):
    count, size, pause = (float(request.query_params[name]) for name in ("count", "size", "pause"))

    def chunks():
        for _ in range(int(count)):
            yield b"x" * int(size)
            time.sleep(pause)
        if "fail" in request.query_params:
            raise RuntimeError("failed in a stream")

    return StreamingResponse(chunks())


async def empty(request):
    return Response(status_code=204, headers={"Connection": "keep-alive"})


async def fail(request):
    logging.getLogger(__name__).info("about to fail")
    print("printed by the application")
    raise RuntimeError("failed on purpose")


async def fetch(request):
    client, body = request.path_params["client"], await request.body()
    url, timeout = request.query_params["url"], float(request.query_params["timeout"])
    if client != "httpx-async":
        return Response(await asyncio.to_thread(probes.fetch, client, url, body, timeout))

    try:
        async with httpx.AsyncClient(timeout=timeout) as session:
            await asyncio.gather(*(session.post(url, content=body) for _ in range(3)))
            return Response((await session.post(url, content=body)).content)
    except httpx.HTTPError as error:
        return Response(f"{type(error).__name__}: {error}")


def mail(request):
    return JSONResponse(probes.mail(request.query_params["host"], int(request.query_params["port"])))


async def background(request):
    path = f"/tmp/{int(request.query_params['name'])}"

    def work():
        time.sleep(1)
        open(path, "w").close()

    if request.method == "POST":
        return Response(background=BackgroundTask(work))
    return JSONResponse(os.path.exists(path))


async def events(request):
    """Sends one event, and then only waits for the client to leave."""

    async def chunks():
        yield b"x"
        while (await request.receive())["type"] != "http.disconnect":
            pass
        os.mkdir(f"/tmp/{int(request.query_params['name'])}")

    return StreamingResponse(chunks())


async def news(request):
    """Sends one event, and then waits for another one that never comes."""

    async def chunks():
        try:
            yield b"x"
            await asyncio.Event().wait()
        finally:
            os.mkdir(f"/tmp/{int(request.query_params['name'])}")

    return StreamingResponse(chunks())


async def state(request):
    return JSONResponse(request.state.started)


async def add_header(request, call_next):
    response = await call_next(request)
    response.headers["X-Middleware"] = "yes"
    return response


app = Starlette(
    lifespan=lifespan,
    middleware=[Middleware(SessionMiddleware, secret_key="only for this test")],
    routes=[
        Route("/probe/{name}", probe),
        Route("/instance", instance),
        Route("/request/{rest:path}", describe, methods=["GET", "PUT", "PROPFIND"]),
        Route("/hello", hello),
        Route("/visits", visits),
        Route("/upload", upload, methods=["POST"]),
        Route("/echo", echo, methods=["POST"]),
        Route("/stream", stream),
        Route("/empty", empty),
        Route("/fail", fail),
        Route("/fetch/{client}", fetch, methods=["POST"]),
        Route("/mail", mail),
        Route("/background", background, methods=["GET", "POST"]),
        Route("/events", events),
        Route("/news", news),
        Route("/state", state, middleware=[Middleware(BaseHTTPMiddleware, dispatch=add_header)]),
        Mount("/static", StaticFiles(directory="static")),
    ],
)

uvicorn.run(app)
