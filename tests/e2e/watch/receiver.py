"""Runs the OTLP receiver of `oteltest` on one address, and prints each record as a line of JSON."""

import base64
import json
import logging
import sys
from http.server import HTTPServer

from google.protobuf.json_format import MessageToDict
from oteltest import sink


def flat(attributes):
    return {pair["key"]: next(iter(pair["value"].values())) for pair in attributes}


def show(signal, scopes, records):
    def handle(_self, request, _headers):
        for resource in next(iter(MessageToDict(request).values())):
            for record in (record for scope in resource[scopes] for record in scope[records]):
                record |= flat(resource["resource"]["attributes"]) | flat(record.pop("attributes", []))
                for key in record.keys() & {"traceId", "spanId", "parentSpanId"}:
                    record[key] = base64.b64decode(record[key]).hex()
                sys.stdout.write(json.dumps(record | {"signal": signal}) + "\n")
        sys.stdout.flush()

    return handle


class Printer:
    handle_trace = show("span", "scopeSpans", "spans")
    handle_metrics = show("metric", "scopeMetrics", "metrics")
    handle_logs = show("log", "scopeLogs", "logRecords")


def server(_address, handler):
    """The package would listen on all addresses."""
    bound = HTTPServer((sys.argv[1], 0), handler)
    sys.stdout.write(f"{bound.server_port}\n")
    sys.stdout.flush()
    return bound


sink.HTTPServer = server
sink.HttpSink(Printer(), logging.getLogger()).run_server()
