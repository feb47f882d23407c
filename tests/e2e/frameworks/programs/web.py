"""A WSGI application for each server."""

import os

from flask import Flask

app = Flask(__name__)


@app.get("/")
def index():
    return f"hello {os.environ.get('WHO', 'nobody')}"


if __name__ == "__main__":
    app.run(port=8000)
