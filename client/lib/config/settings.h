/*
 * settings - where the edge is and who we are: flag > environment > context > file > default
 * (DESIGN 11). A context (context.h) is where the user signed in. When flag or environment name
 * an edge, it counts only over TLS, and if no other source has a token or an authority.
 *
 * Files, each optional, the first one that says a thing wins: $XDG_CONFIG_HOME/flylight/flyrpc.json
 * (~/.config without the variable), /etc/flylight/flyrpc.json. Keys: addr (a text, or a list of
 * them), token, token_file, ca, transport. An unknown or repeated key is an error. `addr` has a
 * second name, `edge`, everywhere: a source that says both is an error. Who says no address gets
 * that of this machine's own node (own_node.h). Shell: reads files and the environment.
 */
#ifndef FLY_CLIENT_SETTINGS_H
#define FLY_CLIENT_SETTINGS_H

#include <stdbool.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum {
    SETTINGS_ADDR_SIZE = 2048,
    SETTINGS_TOKEN_SIZE = 4096,
    SETTINGS_PATH_SIZE = 1024,
    SETTINGS_CA_MAX = 16384, /* bytes of PEM */
};

#define SETTINGS_ADDR_DEFAULT "tcp://127.0.0.1:7401"

enum settings_transport {
    SETTINGS_TRANSPORT_UNSET, /* means libnng */
    SETTINGS_TRANSPORT_NNG,
    SETTINGS_TRANSPORT_SOCKET,
};

enum settings_source {
    SETTINGS_UNSTATED, /* the user has not chosen the value: a node or a parent command passed it */
    SETTINGS_FROM_OPTION,
    SETTINGS_FROM_VARIABLE,
    SETTINGS_FROM_CONTEXT,
    SETTINGS_FROM_USER_FILE,
    SETTINGS_FROM_MACHINE_FILE,
    SETTINGS_FROM_OWN_NODE,
    SETTINGS_FROM_DEFAULT,
};

/* flyrpc sets this variable for a child to which it passes its own address and token. */
#define SETTINGS_PASSED_VARIABLE "FLYRPC_PASSED_SETTINGS"

/* What one source says; empty: nothing. */
struct settings {
    char addr[SETTINGS_ADDR_SIZE]; /* of one edge or several, with commas between */
    char token[SETTINGS_TOKEN_SIZE];
    char token_file[SETTINGS_PATH_SIZE];
    char ca[SETTINGS_PATH_SIZE]; /* file with the cluster's TLS certificate authority */
    char context[64];            /* whose token it is; empty: of another source */
    enum settings_transport transport;
    enum settings_source addr_source; /* settings_resolve sets these two */
    enum settings_source token_source;
};

/* Resolves all sources; `flags` is what the command line said. Afterwards addr is set and token is
 * set or empty (token_file has been read, its white space trimmed). INVALID_ARGUMENT, NOT_FOUND,
 * PERMISSION_DENIED with words that name the source. The token itself is in no message. */
enum fly_status settings_resolve(const struct settings *flags, struct settings *out,
                                 struct fly_error *error);

/* Adds an address, or several with commas between; false when there is no room. */
bool settings_add_addr(struct settings *settings, const char *addr);
/* The certificates of a CA file as a text, for rpc_tls. NOT_FOUND, PERMISSION_DENIED,
 * INVALID_ARGUMENT with words. */
enum fly_status settings_read_ca(const char *path, char out[static SETTINGS_CA_MAX],
                                 struct fly_error *error);

/* False if `text` is neither "nng" nor "socket". */
bool settings_parse_transport(const char *text, enum settings_transport *out);
/* One config file's bytes; `name` stands for it in messages. */
enum fly_status settings_parse(struct fly_bytes text, const char *name, struct settings *out,
                               struct fly_error *error);

#endif
