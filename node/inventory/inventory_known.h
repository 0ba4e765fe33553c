/*
 * inventory_known - what a node keeps beside its slice's log about the machines in it.
 *
 *   DIR/machines   flylight-machines-1
 *                  host NAME HOSTNAME          runs this node: the first one is what it is called,
 *                                              since it had that hostname
 *                  at NAME REGION ADDRESS      as the inventory had it
 *
 * This file recognizes a machine after its row or its host has got another name. The log cannot:
 * it stores addresses only once every member reads them, and never a hostname. A line counts only
 * if the slice has that machine, and the slice opens without the file. Part of inventory. Shell.
 */
#ifndef FLY_NODE_INVENTORY_KNOWN_H
#define FLY_NODE_INVENTORY_KNOWN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

struct inventory_known_machine {
    char name[64];
    char region[16];   /* "": it is the host, */
    char address[128]; /* and this its hostname */
};

/* One owner; its own. Start with `= {0}`. */
struct inventory_known {
    struct inventory_known_machine *machines;
    size_t count;
    size_t room;
    bool there;        /* there was a file: the slice is not one that a node without it left */
    uint32_t root_tag; /* of the cluster's first slice; 0: not known */
};

/* DATA_LOSS: not a text of ours; *out is empty then. */
enum fly_status inventory_known_decode(struct fly_bytes text, struct inventory_known *out,
                                       struct fly_error *error);
/* The text, of *size bytes; the caller frees it. NULL: no memory. */
char *inventory_known_encode(const struct inventory_known *known, size_t *size);
/* Adds one; for the host region is "" and address its hostname. False: no memory. */
bool inventory_known_add(struct inventory_known *known, const char *name, const char *region,
                         const char *address);
void inventory_known_fini(struct inventory_known *known);

/* The file in the state folder `dir`, whose lock this process holds, and the cluster's root tag
 * from its record. No file, or no folder: empty, and no error. Errors as folder_read. */
enum fly_status inventory_known_read(const char *dir, struct inventory_known *out,
                                     struct fly_error *error);
/* Writes it, unless `before`, which is what was read, says the same. Waits for the disk. */
enum fly_status inventory_known_write(const char *dir, const struct inventory_known *before,
                                      const struct inventory_known *known, struct fly_error *error);

#endif
