/* app_parts - what the readers of an app's files share. */
#ifndef FLY_CLIENT_APP_PARTS_H
#define FLY_CLIENT_APP_PARTS_H

#include "client/app/app.h"
#include "client/app/toml.h"

/* A file of an app that is being read. */
struct app_file {
    struct app *app;
    const char *name; /* for words */
    struct toml toml;
    struct fly_error *error;
};

/* "NAME:LINE: …" for a person. Line 0: of the whole file. */
__attribute__((format(printf, 3, 4))) void app_note(const struct app_file *file, unsigned line,
                                                    const char *format, ...);
/* Of each key that is left in a table: nobody shall believe in one that does nothing. */
void app_note_rest(const struct app_file *file, const json_t *table);
/* INVALID_ARGUMENT with the same. */
__attribute__((format(printf, 3, 4))) enum fly_status
app_refuse(const struct app_file *file, unsigned line, const char *format, ...);

/* Takes a value out of its table, so that what is left there is what nobody knows. NULL: it is not
 * there. The caller frees it. */
json_t *app_take(json_t *table, const char *key);
/* The same of a text, or of a number as one: false if it is not there, is no text, or has no room
 * in out[max], which is "" then. */
bool app_take_text(json_t *table, const char *key, char *out, size_t max);
/* The same of a number from 1 to `max`, which may be written as a text; 0: there is none. */
uint32_t app_take_number(json_t *table, const char *key, uint32_t max);
/* A number of cores from 0.01 to 1024, in thousandths; 0: there is none. */
uint32_t app_take_millicores(json_t *table, const char *key);
/* Takes cpus, cpu_kind and size from a [[vm]] table. Shared CPUs reserve nothing. */
void app_take_cpus(struct app *app, json_t *vm);
/* The app's name; one that cannot be is noted, and left out. */
void app_take_name(const struct app_file *file, json_t *table, const char *key);
/* Variables of the program. `table`: of the file, taken out of it, or NULL. */
void app_take_variables(const struct app_file *file, json_t *table);

/* Sets the release command. Refuses one that is too long, or a second one that differs. */
enum fly_status app_set_release(const struct app_file *file, unsigned line, const char *command);
/* Whether a declared process has app->command. */
bool app_has_command(const struct app *app, const char *command);

/* Converts a declared name to lower case. False: it is not valid as the name of a process. */
bool app_process_name(const char *declared, char out[static APP_PROCESS_NAME_SIZE]);
/* The entry of app->processes for this name, which is created if necessary. */
enum fly_status app_add_process(const struct app_file *file, unsigned line, const char *declared,
                                json_t **process);
/* After all files are read: refuses a process that has nothing to run. */
enum fly_status app_check_processes(struct app *app, struct fly_error *error);
/* Takes [processes]. `process` is the one whose other tables are to be read; "": the only one. */
enum fly_status fly_toml_take_processes(const struct app_file *file,
                                        char process[static FLY_NAME_SIZE]);
/* Takes a size such as "256mb" or "2gb", or a number of megabytes; 0: there is no valid one. */
uint64_t app_take_memory(json_t *table, const char *key);

/* fly.toml, and flylight.toml, which has the same words. */
enum fly_status fly_toml_read(struct app_file *file);
/* Takes its release_command. Refuses one that would not run. */
enum fly_status fly_toml_take_release(const struct app_file *file);
/* Takes `sleep`, or else auto_stop_machines. Call it before the service is taken. */
enum fly_status fly_toml_take_sleep(const struct app_file *file);
/* Takes the path, times and headers of a check. The first HTTP check is used, or else a TCP check.
 */
void fly_toml_take_check(const struct app_file *file, json_t *check);
/* Takes args, build-target and ignorefile from the table [build], which may be NULL. */
void fly_toml_take_build_settings(const struct app_file *file, json_t *build);
/* Takes the keys publish, private and http2. */
enum fly_status fly_toml_take_publishing(const struct app_file *file);
/* Publishes the ports of a service, and takes its h2_backend. */
enum fly_status fly_toml_take_ports(const struct app_file *file, json_t *service);
bool fly_toml_is_udp(const json_t *service);
/* Whether the service has ports, and none of them has the handler http. */
bool fly_toml_is_raw(const json_t *service);
/* shipwreck.toml of Kraken. `lang`: python3, node, static, or what is not known. */
enum fly_status shipwreck_toml_read(struct app_file *file, char lang[static APP_WORD_SIZE]);
/* `web: COMMAND`, and other processes. Without web, the first one is the main process. */
enum fly_status procfile_read(struct app_file *file, char *text);

/* It starts with this command, as `why` says; if it has room. */
__attribute__((format(printf, 3, 4))) void app_start(struct app *app, const char *why,
                                                     const char *format, ...);

/* What the files of a language say: fills `start` if they do, and `packages`. */
enum fly_status python_find(struct app *app, const char *folder, struct fly_error *error);

/* Whether FOLDER/NAME is a file, or a folder. */
bool app_has(const char *folder, const char *name);
/* Whether there is something of this name, but outside of the folder. */
bool app_leaves(const char *folder, const char *name);
/* Its text into out[APP_FILE_MAX]; NOT_FOUND, and no error, if it is not there. */
enum fly_status app_read(const char *folder, const char *name, char *out, struct fly_error *error);

#endif
