"""gRPC calls to an HTTP component and to a server on a socket."""
import queue

import grpc
import hpack

from node import TIMEOUT_S, channel, check

METHOD = "/test.Echo/Echo"


def call(server, message):
    return server.unary_unary(METHOD).future(message, timeout=TIMEOUT_S)


def unary(server):
    answer = call(server, b"hello")
    check(answer.result(), b"hello")
    check(dict(answer.trailing_metadata()), {"farewell": "bye"})
    check(call(server, b"fail").code(), grpc.StatusCode.NOT_FOUND)


def concurrent(server):
    messages = [b"%d" % number for number in range(40)]
    answers = [call(server, message) for message in messages]
    check([answer.result() for answer in answers], messages)


def bidirectional(server):
    """Each message waits for the answer to the one before."""
    messages = queue.Queue()
    answers = server.stream_stream(METHOD)(iter(messages.get, None), timeout=TIMEOUT_S)
    for message in [b"one", b"two", b"three"]:
        messages.put(message)
        check(next(answers), message)

    messages.put(None)
    check(list(answers), [])
    check(dict(answers.trailing_metadata()), {"farewell": "bye"})


with channel("web.localhost") as component, channel("socket.localhost") as on_socket:
    for server in [component, on_socket]:
        unary(server)
        concurrent(server)
        bidirectional(server)

    long_message = bytes(range(251)) * 12_000
    check(call(component, long_message).result(), long_message)

    # Complete gRPC servers refuse a request without these fields.
    fields = dict(hpack.Decoder().decode(call(on_socket, b"headers").result()))
    check(fields["te"], "trailers")
    check(fields[":authority"], "socket.localhost")
    check(fields[":path"], METHOD)
    check(fields["x-forwarded-proto"], "https")
