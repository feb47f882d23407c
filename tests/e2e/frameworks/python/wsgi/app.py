"""A Flask application for `../check.py`."""

import hashlib
import logging
import time

import probes
from flask import Flask, Response, render_template, request, session, stream_with_context, url_for

logging.basicConfig(level=logging.INFO)
app = Flask(__name__)
app.secret_key = "only for this test"


@app.get("/probe/<name>")
def probe(name):
    return getattr(probes, name)()


@app.get("/instance")
def instance():
    time.sleep(float(request.args.get("sleep", 0)))
    return probes.INSTANCE


@app.route("/request/<path:rest>", methods=["GET", "PUT", "PROPFIND"])
def describe(rest):
    return {
        "method": request.method,
        "rest": rest,
        "query": request.args.get("q"),
        "header": request.headers.get("X-Test"),
        "client": request.remote_addr,
        "scheme": request.scheme,
        "host": request.host,
    }


@app.get("/hello")
def hello():
    return render_template("hello.html", name=request.args["name"])


@app.get("/link")
def link():
    return url_for("describe", rest="a b/c", route="d")


@app.get("/visits")
def visits():
    session["visits"] = session.get("visits", 0) + 1
    response = Response(str(session["visits"]))
    response.set_cookie("flavor", "oat")
    return response


@app.post("/upload")
def upload():
    file = request.files["file"]
    return {"name": file.filename, "title": request.form["title"], "sha256": hashlib.sha256(file.read()).hexdigest()}


@app.post("/echo")
def echo():
    return Response(stream_with_context(iter(lambda: request.stream.readline(65536), b"")))


@app.get("/stream")
def stream():
    count, size, pause = (request.args.get(name, type=float) for name in ("count", "size", "pause"))

    def chunks():
        for _ in range(int(count)):
            yield b"x" * int(size)
            time.sleep(pause)
        if "fail" in request_arguments:
            raise RuntimeError("failed in a stream")

    request_arguments = request.args
    return Response(chunks())


@app.get("/empty")
def empty():
    return "", 204, {"Connection": "keep-alive"}


@app.get("/fail")
def fail():
    app.logger.info("about to fail")
    print("printed by the application")
    raise RuntimeError("failed on purpose")


@app.post("/fetch/<client>")
def fetch(client):
    return probes.fetch(client, request.args["url"], request.get_data(), float(request.args["timeout"]))


@app.get("/mail")
def mail():
    return probes.mail(request.args["host"], int(request.args["port"]))


@app.get("/database")
def database():
    import database

    return database.exercise(request.args["url"])


app.run(debug=True)
