/*
 * upload - reads an archive or a git push from a request body in parts, after the handler has
 * accepted the request. The server reads a part only when the handler asks for one, so it never
 * holds the whole archive. On the dashboard's thread.
 */
#ifndef FLY_DASH_HTTP_UPLOAD_H
#define FLY_DASH_HTTP_UPLOAD_H

#include "dash/http/http.h"

enum { HTTP_PART_MAX = 256 * 1024 };

/* `part` is valid until the function returns. Only the last part of a chunked body may be empty. */
typedef void http_part_handler(struct http_call *call, uint64_t offset, struct fly_bytes part);

/* The request's Content-Length; 0 for a chunked body, which only a push may have. */
uint64_t http_upload_size(const struct http_call *call);
/* Returns `state_size` zeroed bytes for the handler, which live as long as the call. NULL: the
 * server has no file descriptor left, and has responded. */
void *http_upload_begin(struct http_call *call, size_t state_size);
void *http_upload_state(const struct http_call *call);
/* Whether the handler has received the last part. */
bool http_upload_complete(const struct http_call *call);
/* Calls `handler` once with the next part, possibly before it returns. If the client stalls or
 * disconnects, the server ends the call instead. */
void http_upload_read(struct http_call *call, http_part_handler *handler);

#endif
