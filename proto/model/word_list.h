/*
 * word_list - words with commas between them, as people write them: "SIN, NRT,any". Pure.
 */
#ifndef FLY_WIRE_WORD_LIST_H
#define FLY_WIRE_WORD_LIST_H

#include <stdbool.h>

enum { WORD_LIST_WORD_SIZE = 64 }; /* with the NUL */

/* Takes the next word without the blanks around it, and moves *at behind it; a longer one is cut.
 * False: there is none. */
bool word_list_next(const char **at, char out[static WORD_LIST_WORD_SIZE]);

#endif
