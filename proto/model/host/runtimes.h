/*
 * runtimes - which language runtimes a workload without an image takes from its host. Pure.
 *
 * A set of runtimes is a bit mask. Agents send it to their nodes, so the order of the names is
 * fixed.
 */
#ifndef FLY_PROTO_MODEL_HOST_RUNTIMES_H
#define FLY_PROTO_MODEL_HOST_RUNTIMES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fly/v1/common.pb-c.h"

enum { RUNTIMES_COUNT = 8 };

/* The program of each bit: "python3". */
extern const char *const runtimes_programs[RUNTIMES_COUNT];

/* The files of the workload's directory. */
struct runtimes_files {
    /* Reads the beginning of a file as a string. False: there is no such file. */
    bool (*read)(void *user, const char *path, char *out, size_t size);
    void *user;
};

/* The runtimes without which the workload's command cannot start. It follows the command through
 * `#!` lines and one shell script. A program that runs only under a condition does not count. */
uint32_t runtimes_of_workload(const Fly__V1__Workload *w, const struct runtimes_files *files);
/* Stores the programs of a set, and returns their number. */
size_t runtimes_list(uint32_t set, char *out[static RUNTIMES_COUNT]);

#endif
