"""A configuration file of Gunicorn."""

limit_request_line = 100


def post_request(worker, request, environ, response):
    worker.log.info("answered %s with %s", request.path, response.status_code)


def on_exit(server):
    server.log.info("the master has ended")
