/* choices - the keys of flylight.toml that say which of a repository's files are deployed. */
#ifndef FLY_CLIENT_SOURCE_DETECT_CHOICES_H
#define FLY_CLIENT_SOURCE_DETECT_CHOICES_H

#include "client/source/detect/app.h"

#define CHOICES_FILE "flylight.toml"

/* All zero: the directory states nothing. */
struct app_choices {
    json_t *compose_files; /* array of paths; NULL: not stated; empty: the app is one program */
    json_t *profiles;      /* array; NULL: not stated */
    char subdirectory[APP_WORD_SIZE];
    char name[FLY_NAME_SIZE];
    json_t *other_keys; /* array of places, such as "flylight.toml:3: env" */
};

/* INVALID_ARGUMENT: the file or one of these keys is wrong. */
enum fly_status app_choices_read(struct app_choices *choices, const char *folder,
                                 struct fly_error *error);
/* For a file whose `other_keys` are ignored. INVALID_ARGUMENT: one of them is unknown or wrong, or
 * asks for a private app. `remedy` says where to ask for that. */
enum fly_status app_choices_check_others(const char *folder, const char *remedy,
                                         struct fly_error *error);
void app_choices_fini(struct app_choices *choices);

/* Why `path` names no directory inside `folder`; NULL: it names one. */
const char *app_directory_fault(const char *folder, const char *path);
/* Whether a file of this name shows that its directory holds an application. */
bool app_is_marker(const char *name);
/* Finds such a file in the directory. False: it has none. */
bool app_find_marker(const char *folder, char out[static APP_WORD_SIZE]);

#endif
