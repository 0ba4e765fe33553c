/*
 * context - the clusters that a person has signed in to, each under a name; one of them is in use.
 *
 *   $XDG_CONFIG_HOME/flylight/contexts/NAME.json   a settings file: addr, token, ca; 0600
 *   $XDG_CONFIG_HOME/flylight/contexts/NAME.pem    the cluster's TLS authority
 *   $XDG_CONFIG_HOME/flylight/contexts/NAME.last   the token before the last renewal
 *   $XDG_CONFIG_HOME/flylight/context              the name of the one in use
 *
 * (~/.config without the variable.) A file appears whole or not at all. Shell.
 */
#ifndef FLY_CLIENT_CONTEXT_H
#define FLY_CLIENT_CONTEXT_H

#include <stdbool.h>
#include <stddef.h>

#include "client/lib/config/settings.h"
#include "proto/base/status.h"

enum { CONTEXT_NAME_SIZE = 64, CONTEXTS_MAX = 256 };

/* A file of flyrpc's in the user's folder: "flyrpc.json". False: there is no such folder. */
bool context_path(const char *name, char out[static SETTINGS_PATH_SIZE]);
/* False under `sudo -E`, where root's new directories would lock the user out of the settings. */
bool context_is_own(const char *path);
/* Replaces such a file, and creates its directories. `durable`: it survives a loss of power. */
enum fly_status context_write_file(const char *path, const char *text, bool durable,
                                   struct fly_error *error);
/* $FLYRPC_CONTEXT, or the one in use; "": none. Borrowed names are [a-z0-9-]{1,63}. */
void context_current(char out[static CONTEXT_NAME_SIZE]);
/* NOT_FOUND names it and says how to list them; INVALID_ARGUMENT: the name, or what is in it. */
enum fly_status context_read(const char *name, struct settings *out, struct fly_error *error);
/* The names, in their order; how many. */
size_t context_names(char out[static CONTEXTS_MAX][CONTEXT_NAME_SIZE]);
/* Writes one, old or new: its addr and token. `ca_pem` NULL: that stays as it is. */
enum fly_status context_write(const char *name, const struct settings *settings, const char *ca_pem,
                              struct fly_error *error);
/* Saves the token that a renewal replaces. context_read returns to it if the new token is dated in
 * the future, because a node's clock was ahead. */
void context_keep_previous(const char *name, const char *token);
/* It is the one in use from now on. NOT_FOUND. */
enum fly_status context_use(const char *name, struct fly_error *error);
/* Twice is fine. */
enum fly_status context_remove(const char *name, struct fly_error *error);

#endif
