/*
 * unpack - an archive (proto/model/archive.h) becomes files in a fresh folder while it comes, and
 * nowhere else. Shell.
 */
#ifndef FLY_AGENT_UNPACK_H
#define FLY_AGENT_UNPACK_H

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/model/archive.h"

/* Caller's memory. */
struct unpack {
    struct archive_reader reader;
    int at;   /* the folder that is being filled; -1: none */
    int file; /* -1: none */
};

/* Into the empty folder `fd`, which stays the caller's. False: errno. `unpack_end` in every case.
 */
bool unpack_begin(struct unpack *u, int fd);
/* The bytes that follow those before. Nothing may come after an error. */
enum fly_status unpack_take(struct unpack *u, struct fly_bytes bytes, struct fly_error *error);
void unpack_end(struct unpack *u);

#endif
