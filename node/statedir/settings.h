/*
 * settings - what a node was told when it was made, kept in its state folder as defaults for later
 * starts: node.json.
 *
 *   {"format":"flylight-node-1","name":"rack-7","region":"SIN","advertise":"10.0.0.7",
 *    "advertise_name":"rack-7.lan","rpc":"10.0.0.7:7401","host":true,"seeds":["10.0.0.5:7400"],
 *    "found":{"name":"rack-7.lan","address":"10.0.0.7","nat":false,"guessed":false},
 *    "follows":{"interface":"eth0","except":"10.0.0.200"},
 *    "inventory":{"machines":"/srv/m.csv","share":"1/3","regions":"SIN","regions_file":"/srv/r.csv"}}
 *
 * No secret is in it. An empty member is one that was not told. Shell.
 */
#ifndef FLY_NODE_STATEDIR_SETTINGS_H
#define FLY_NODE_STATEDIR_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/auth/credential.h"
#include "proto/base/status.h"

#define SETTINGS_FILE "node.json"

enum {
    SETTINGS_REGION_SIZE = 16,
    SETTINGS_ADDRESS_SIZE = 64,
    SETTINGS_HOST_NAME_SIZE = 254,
    SETTINGS_SEEDS_MAX = 8,
    SETTINGS_INTERFACE_SIZE = 16,
    SETTINGS_TEXT_SIZE = 256,
    SETTINGS_FILE_MAX = 4096,
};

/* What `init`, `join` or the last start observed about the advertised address. */
struct settings_found {
    char name[SETTINGS_HOST_NAME_SIZE];  /* "": the address was given as a number */
    char address[SETTINGS_ADDRESS_SIZE]; /* numeric; "": nothing was observed */
    bool nat;                            /* it was on no interface */
    bool guessed; /* the name resolved only to loopback, so this is the machine's main address */
};

/* The interface whose new address the node takes when its present one is gone. */
struct settings_follows {
    char interface[SETTINGS_INTERFACE_SIZE]; /* "": the node keeps its address */
    char except[SETTINGS_TEXT_SIZE]; /* the interface's other static addresses, with commas */
};

/* The settings of `flynode run` with these names. The paths are absolute. */
struct settings_inventory {
    char machines[SETTINGS_TEXT_SIZE];
    char share[SETTINGS_TEXT_SIZE];
    char regions[SETTINGS_TEXT_SIZE];
    char regions_file[SETTINGS_TEXT_SIZE];
};

struct node_settings {
    char name[NODE_NAME_SIZE];
    char region[SETTINGS_REGION_SIZE];
    char advertise[SETTINGS_ADDRESS_SIZE];        /* numeric address, no port */
    char advertise_name[SETTINGS_HOST_NAME_SIZE]; /* `advertise` follows this host name */
    struct settings_found found;
    struct settings_follows follows;
    struct settings_inventory inventory;
    char rpc[SETTINGS_ADDRESS_SIZE]; /* where it takes RPC, "10.0.0.7:7401": flag --rpc of run */
    bool host;                       /* it brings the machine that it runs on: flag --host of run */
    uint8_t seed_count;
    char seeds[SETTINGS_SEEDS_MAX][SETTINGS_ADDRESS_SIZE]; /* gossip, "10.0.0.5:7400" */
};

/* Whether a text is UTF-8, as JSON requires, and fits into SETTINGS_TEXT_SIZE with its escapes. */
bool settings_can_hold(const char *text);
/* Writes a file's text with a newline at its end and a NUL after it; returns its size. */
size_t settings_encode(const struct node_settings *settings, char out[static SETTINGS_FILE_MAX]);
/* INVALID_ARGUMENT: what is wrong; UNIMPLEMENTED: of a newer version. *out is untouched then. */
enum fly_status settings_decode(const char *text, size_t size, struct node_settings *out,
                                struct fly_error *error);
/* A name for a node that was given none: this host's, made to fit [a-z0-9-]{1,63}. */
void settings_default_name(char out[static NODE_NAME_SIZE]);

#endif
