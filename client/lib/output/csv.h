/* csv - cells that a spreadsheet does not run as formulas. An apostrophe marks such a cell as text.
 */
#ifndef FLY_CLIENT_LIB_OUTPUT_CSV_H
#define FLY_CLIENT_LIB_OUTPUT_CSV_H

#include <stdio.h>

/* Writes `comma` for each comma in the text. */
void csv_put_cell(FILE *out, const char *text, char comma);
/* Also marks a name that a spreadsheet could turn into a number, a date or a truth value. */
void csv_put_name(FILE *out, const char *name);

#endif
