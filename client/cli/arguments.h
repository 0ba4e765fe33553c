/*
 * arguments - parsers for argument values that several commands accept.
 */
#ifndef FLY_CLIENT_CLI_ARGUMENTS_H
#define FLY_CLIENT_CLI_ARGUMENTS_H

#include "client/cli/command.h"
#include "proto/model/region_list.h"

/* The number in a text of digits alone, at most so many (up to 9); 0: it is none. */
uint32_t command_number(const char *text, size_t digits);
/* fly_text_plain of an argument, where it stands. */
const char *command_plain(const char *value);
/* The same for a name that selects. Usage error if it is empty, as an unset variable makes it. */
const char *command_filter(const char *option, const char *value);
/* The code of a --region, in upper-case, into out[max]; usage error when it cannot be one. White
 * space, line ends and quotes around it do not count. */
void command_region(const char *value, char *out, size_t max);
/* The same of a --region with several: "SIN,NRT,ANY". */
enum { COMMAND_REGIONS_SIZE = REGION_LIST_MAX * REGION_WORD_SIZE };
void command_region_list(const char *value, char out[static COMMAND_REGIONS_SIZE]);
/* A --scope with commas, "launch,read"; people write a blank behind a comma. Usage error else. */
uint32_t command_scopes(const char *value);

#endif
