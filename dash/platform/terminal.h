/*
 * terminal - GET /v1/vms/{id}/terminal: a shell in a VM, as an edge's Exec over a WebSocket.
 * docs/reference/HTTP.md has the messages.
 *
 * Each direction has a window. The server therefore always reads the connection, and notices its
 * end even while the shell reads no input.
 */
#ifndef FLY_DASH_TERMINAL_H
#define FLY_DASH_TERMINAL_H

#include "dash/api/api_internal.h"

#define TERMINAL_PATH "/v1/vms/{id}/terminal"

enum {
    TERMINALS_MAX = 256,
    TERMINAL_INPUT_WINDOW = 64 * 1024,
    TERMINAL_OUTPUT_WINDOW = 256 * 1024,
    TERMINAL_CELLS_MAX = 1000, /* rows, and columns */
};

void api_open_terminal(struct api *api, struct http_call *call, const char *id);
void terminals_tick(struct api *api);
/* Ends all terminals; before actions_destroy, which frees the last of them. */
void terminals_stop(struct api *api);

#endif
