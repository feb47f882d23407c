// Requests, responses and their parts.

import { Blob, File } from "./blob.ts";
import { FormData } from "./form-data.ts";
import { Headers } from "./headers.ts";
import { nameClasses } from "./names.ts";
import { Request } from "./request.ts";
import { Response } from "./response.ts";

export { Source } from "./body.ts";
export * from "./fetching.ts";
export { appendReceived, visitHeaders } from "./headers.ts";
export * from "./transforms.ts";
export { Blob, File, FormData, Headers, Request, Response };

nameClasses({ Blob, File, FormData, Headers, Request, Response });
