/*
 * copy - the file stream of `flyrpc cp`, which flyrpc and flyinit both send and receive. Shell.
 *
 * flyrpc sends a request, and then one side sends a tree. A record has a kind (1 byte), a mode (2),
 * a modification time in seconds (8), a size (2) and so many bytes. Numbers are big-endian.
 *
 *   request   'Q' with flags as its mode, and PATH NUL NAME NUL
 *   tree      'L' with NAME NUL TARGET NUL              a symbolic link
 *             'F' with NAME NUL, any 'B' with data, 'E'   a file
 *             'D' with NAME NUL, any trees, 'E'           a directory
 *
 * A name is one path component, and the receiver follows no link below the destination. The root's
 * name is empty, because only the user chooses it. No stream can therefore write anywhere else.
 */
#ifndef FLY_PROTO_EXEC_COPY_H
#define FLY_PROTO_EXEC_COPY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

enum {
    COPY_DEPTH_MAX = 200, /* of directories */
    COPY_DATA_MAX = 32000,
    COPY_PATH_SIZE = 4096,
};

enum copy_kind {
    COPY_REQUEST = 'Q',
    COPY_LINK = 'L',
    COPY_FILE = 'F',
    COPY_DATA = 'B',
    COPY_DIRECTORY = 'D',
    COPY_END = 'E',
};

/* The flags of a request. */
enum { COPY_UPLOADS = 1, COPY_FOLLOWS_SOURCE = 2 };

struct copy_record {
    uint8_t kind;
    uint16_t mode;
    int64_t time_s;
    uint16_t size;
    char data[COPY_DATA_MAX + 1]; /* a NUL follows */
};

struct copy {
    /* Both move exactly `size` bytes. False: the stream has ended. */
    bool (*read)(void *user, void *out, size_t size);
    bool (*write)(void *user, const void *data, size_t size);
    /* Reports an entry that the sender leaves out. */
    void (*skip)(void *user, const char *path, const char *reason);
    /* Whether the sender takes this symbolic link for its target. May be NULL. */
    bool (*follows_link)(void *user, const struct stat *link);
    void *user;

    /* Results: */
    uint64_t files; /* and symbolic links */
    uint64_t bytes;
    bool is_read_only;                /* the destination's file system has refused a write */
    dev_t device;                     /* that has received the root */
    char error[COPY_PATH_SIZE + 128]; /* after a failure; "": the stream ended early */

    char path[COPY_PATH_SIZE]; /* of the current entry, for messages */
    struct copy_record record;
};

/* Functions that return false have set `error`. */

/* Sends the tree at `path`. With `follows`, a link at `path` itself stands for its target. */
bool copy_send(struct copy *c, const char *path, bool follows);

struct copy_destination {
    const char *path;
    const char *name; /* from copy_source_name: the root's name, if `path` is a directory */
    /* The sender may set setuid and setgid bits, and write through a link to a file at `path`. */
    bool trusts_sender;
};

/* Receives a tree, with the rules of `docker cp`. A file gets its name only when it is complete. */
bool copy_receive(struct copy *c, const struct copy_destination *to);

/* The last component of a source; "" if it stands for a directory's contents, as "dir/." does. */
void copy_source_name(const char *source, char out[static COPY_PATH_SIZE]);

/* These write and read c->record. */
bool copy_put(struct copy *c);
bool copy_get(struct copy *c);
/* Makes the record's data of one or two texts, each shorter than COPY_PATH_SIZE. */
void copy_set_texts(struct copy_record *r, const char *first, const char *second);
/* The second text of a record; NULL: it has none. */
const char *copy_second_text(const struct copy_record *r);

/* For copy_send.c and copy_receive.c: */
/* Sets `error` for the current entry, and returns false. */
bool copy_fail(struct copy *c, const char *reason);
/* Makes the current entry `name` in the directory whose path has `size` bytes. */
void copy_enter(struct copy *c, size_t size, const char *name);

#endif
