/*
 * progress - how many bytes of a long operation are done, on stderr. A terminal gets one line that
 * is updated, and a log gets a new line every few seconds. Small, quick operations show nothing.
 */
#ifndef FLY_CLIENT_PROGRESS_H
#define FLY_CLIENT_PROGRESS_H

#include <stdint.h>

enum { PROGRESS_SIZE_TEXT = 24 };

/* "uploading the program: 12.5 MB of 50.0 MB (25%)" */
void progress_transfer(const char *what, uint64_t done, uint64_t total);
/* The same without a known total: "importing the volume: 12.5 MB" */
void progress_stream(const char *what, uint64_t done);
/* The same for local work, which appears only on a terminal. */
void progress_show(const char *what, uint64_t done, uint64_t total);
/* Ends the operation and its line. */
void progress_end(void);
/* "512 B", "12.5 MB" */
void progress_size_text(uint64_t bytes, char out[static PROGRESS_SIZE_TEXT]);

#endif
