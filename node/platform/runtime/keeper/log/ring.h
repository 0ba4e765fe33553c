/*
 * ring - the last 4 to 8 MB of a VM's log, in two files that take turns. Shell.
 *
 *   log.0, log.1:  "flylog 00000000000004194312\n", then lines:
 *                  "2026-11-21T09:30:00.123Z out hello\n"
 *
 * All bytes ever written are counted, without the files' first lines, which say at which byte a
 * file begins: a reader that knows how far it came goes on there. A full disk loses lines, never
 * the program that writes them: they are counted, and the next line that fits says how many.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_LOG_RING_H
#define FLY_NODE_RUNTIME_KEEPER_LOG_RING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    RING_FILE_SIZE = 4 << 20,
    RING_HEAD_SIZE = 28,
    RING_LINE_MAX = 8192, /* longer ones are cut into several */
    RING_HELD_MAX = 32768,
};

struct ring {
    int files[2];
    uint64_t begin[2]; /* the byte at which each begins */
    uint64_t end;      /* the next byte's number */
    int active;
    bool begun;       /* the active one has its first line */
    uint64_t dropped; /* lines, since the last that was written */
    int why;          /* errno */
    size_t held;      /* bytes of whole lines that are not written yet */
    uint32_t held_lines;
    char *lines;
};

/* Opens or makes them in the current folder, and goes on after what is there. False: errno. */
bool ring_open(struct ring *ring);
/* Appends the first line of `text` to the log in the directory `dir`, in which no keeper runs. */
void ring_note(int dir, const char *text);
/* Opens the files in the directory `dir` only for ring_read and ring_last_lines. False: there is no
 * log, and nothing to close. */
bool ring_open_reader(struct ring *ring, int dir);
void ring_close_reader(struct ring *ring);
/* `kind`: "out", "err" or "fly". `text` is one line without its end, at most RING_LINE_MAX bytes.
 */
void ring_line(struct ring *ring, const char *kind, const char *text, size_t size);
/* Writes the lines that were put since the last time. */
void ring_flush(struct ring *ring);
/* Deletes all lines; the numbers of bytes go on. False: errno. */
bool ring_delete(struct ring *ring);
/* Moves *offset up to what is still there, and reads from it. 0: that is all so far. */
size_t ring_read(const struct ring *ring, uint64_t *offset, char *out, size_t max);
/* The beginning of a line, at most `back` bytes before the end. */
uint64_t ring_tail(const struct ring *ring, uint64_t back);
/* The offset at which the last `count` lines begin. */
uint64_t ring_last_lines(const struct ring *ring, uint32_t count);

#endif
