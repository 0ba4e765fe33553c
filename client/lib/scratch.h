/*
 * scratch - room on this machine's disk for what a command needs while it runs: in $TMPDIR, or in
 * /var/tmp, which is larger than /tmp may be. Minimal containers lack /var/tmp. There, scratch
 * space is in /tmp, and without that directory a scratch file is in memory.
 */
#ifndef FLY_CLIENT_SCRATCH_H
#define FLY_CLIENT_SCRATCH_H

#include <stdbool.h>

enum { SCRATCH_PATH_SIZE = 4096 };

/* A file without a name, for reading and writing: it goes with the process. -1: errno. */
int scratch_file(void);
/* A new folder; false: errno. */
bool scratch_folder(char path[static SCRATCH_PATH_SIZE]);
/* What is in the folder and was not touched for so long. */
void scratch_remove_old(const char *folder, unsigned days);
/* With all that is in it. */
void scratch_remove(const char *folder);

#endif
