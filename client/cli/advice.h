/*
 * advice - words a deploy's advice for a user who has no command line.
 *
 * Messages name options, as in "deploy it with --worker". A push, the dashboard and a followed
 * branch cannot give an option, so their messages name the line of a file instead. The table of
 * settings (client/lib/app_settings.h) supplies that line.
 */
#ifndef FLY_CLIENT_CLI_ADVICE_H
#define FLY_CLIENT_CLI_ADVICE_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

enum advice_entrance {
    ADVICE_COMMAND_LINE, /* the default, which changes no text */
    ADVICE_PUSH,
    ADVICE_FILES, /* an upload or a repository */
    ADVICE_IMAGE, /* there is no file to edit */
};

void advice_set_entrance(enum advice_entrance entrance);
bool advice_has_command_line(void);
/* Whether the app is a Compose project, whose settings are in its Compose file. */
void advice_set_project(bool is_project);

/* Replaces each option that the text recommends. A second call changes nothing. */
void advice_fit(char *text, size_t max);
/* The same for each text of an array. */
void advice_fit_all(json_t *texts);

#endif
