/*
 * progress - how far something is that takes long, on a terminal alone.
 */
#ifndef FLY_CLIENT_PROGRESS_H
#define FLY_CLIENT_PROGRESS_H

#include <stdint.h>

/* "sending the folder:  42 %", over what stood there; nothing if the whole has few bytes. */
void progress_show(const char *what, uint64_t done, uint64_t total);
/* What follows on stderr has a line of its own. */
void progress_end(void);

#endif
