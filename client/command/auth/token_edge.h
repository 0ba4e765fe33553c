/* token_edge - tokens from afar: what `flyrpc token` asks of an edge. */
#ifndef FLY_CLIENT_TOKEN_EDGE_H
#define FLY_CLIENT_TOKEN_EDGE_H

#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "proto/auth/token_claims.h"

/* Has a token made; `subject` NULL: the caller's own. The exit code; a failure was shown. */
int token_ask_edge(struct command *command, const char *subject, uint32_t scopes, int64_t ttl_ms,
                   char out[static TOKEN_TEXT_MAX + 1], struct token_claims *claims);

command_main token_list;
command_main token_revoke;
command_main token_remove_user;

#endif
