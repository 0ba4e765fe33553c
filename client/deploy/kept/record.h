/*
 * record - what a release remembers of its deploy: the origin, and the options that were given
 * explicitly. The next deploy repeats those options, and detects everything else again.
 *
 * The record is JSON in an environment variable, which nodes and clients of 0.12 carry unchanged:
 *   {"options":{"command":["node","jobs.js"],"port":"3000","open":""},"origin":"/srv/shop"}
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_RECORD_H
#define FLY_CLIENT_DEPLOY_KEPT_RECORD_H

#include <jansson.h>

#include "client/lib/app_settings.h"
#include "client/source/detect/app.h"
#include "client/workload/launch_options.h"

#define RECORD_VARIABLE "FLYLIGHT_DEPLOY"
/* The option with the files and profiles of a Compose project (client/deploy/compose/project.h). */
#define RECORD_COMPOSE "compose"
/* Its member with the options of each service, by the service's name. */
#define RECORD_SERVICES "services"

/* Its member whose keys are the parts of the selection that flylight.toml gave. */
#define RECORD_FROM_FILE "from_file"

/* What a command says about the options that are kept. */
struct record_change {
    json_t *given;
    json_t *unset;           /* its keys are names; may be NULL */
    const char *file_health; /* the check that applies without the option; may be "" */
};

/* Adds an option; `value` is NULL for a flag. Calls command_usage unless the text is UTF-8. */
void record_set(json_t *options, const char *option, const char *value);
void record_set_command(json_t *options, char *const *words, size_t count);
/* The same for an option whose value is an array. */
void record_append(json_t *options, const char *option, const char *value);
/* Removes the earlier options that the change replaces or contradicts. */
void record_remove_decided(const struct record_change *change, json_t *earlier);
/* Takes an option's recorded text or texts, which it borrows. `value` may be NULL. */
void record_take(const struct app_setting *setting, const json_t *value,
                 struct launch_input *input);
/* Acts as if the options were on the command line. Borrows their values. */
void record_apply(json_t *options, struct launch_input *input, struct command *command);
/* Appends "--port 3000" and so on to the array `lines`. */
void record_describe(json_t *options, json_t *lines);

/* The caller frees it. NULL: the release has none. */
json_t *record_read(const struct variables *variables);
/* `repository` is "" unless the origin is a git checkout. `processes` is an array of the release's
 * process names, with the main process first. Takes over `runtime`, the image tags of a generated
 * Dockerfile, which may be NULL. */
void record_write(struct variables *variables, json_t *options, const char *origin,
                  const char *repository, json_t *processes, json_t *runtime);
/* For the rows with `records_file_value`, a record has the value of flylight.toml or x-flylight, if
 * that applied. `from_file` has those values by name. Returns whether it has added any. */
bool record_add_file_values(json_t *record, const json_t *from_file);
/* NULL: no file gave the setting. */
const json_t *record_file_value(const json_t *record, const struct app_setting *setting);
/* The option, or else the file's value; NULL: the record has neither. */
const json_t *record_value(const json_t *record, const struct app_setting *setting);
/* Stores a record that was read and changed. */
void record_replace(struct variables *variables, const json_t *record);
/* The options of a release without a record: whatever `detected`, from the app's files, does not
 * explain. The command of an image is left out. The caller frees them. */
json_t *record_infer(const Fly__V1__Workload *workload, const struct app *detected);

/* An array of words as a shell reads it. The caller frees the text. */
char *record_shell_text(const json_t *words);

#endif
