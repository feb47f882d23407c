"""A configuration file of Gunicorn, whose hook leaves a value for the workers."""


def on_starting(server):
    import worker

    worker.key = "loaded"
