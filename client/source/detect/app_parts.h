/* app_parts - what the readers of an app's files share. */
#ifndef FLY_CLIENT_SOURCE_DETECT_APP_PARTS_H
#define FLY_CLIENT_SOURCE_DETECT_APP_PARTS_H

#include "client/source/detect/app.h"
#include "client/source/toml/toml.h"

/* A file of an app that is being read. */
struct app_file {
    struct app *app;
    const char *name; /* for words */
    struct toml toml;
    struct fly_error *error;
    struct app_settings *settings; /* from app_settings_begin to app_settings_end */
};

/* Reads a manifest into file->toml. NOT_FOUND: there is none. */
enum fly_status app_file_read_toml(struct app_file *file, const char *folder, const char *name);

/* "NAME:LINE: …" for a person. Line 0: of the whole file. */
__attribute__((format(printf, 3, 4))) void app_note(const struct app_file *file, unsigned line,
                                                    const char *format, ...);
/* INVALID_ARGUMENT with the same. */
__attribute__((format(printf, 3, 4))) enum fly_status
app_file_refuse(const struct app_file *file, unsigned line, const char *format, ...);

/* The latest note needs no action, and says that the setting `name` is ignored. */
void app_fold_note(const struct app_file *file, const char *name);

/* Records where the key is written (app->places), if the file has it. */
void app_set_place(const struct app_file *file, const json_t *table, const char *key,
                   const char *setting);
void app_set_place_at(const struct app_file *file, unsigned line, const char *key,
                      const char *setting);

/* How to report an unused key. The first rule whose pattern matches applies. */
struct app_rule {
    const char *pattern; /* for fnmatch, on a path such as "services.ports.port"; NULL: the end */
    enum {
        APP_RULE_VALUE,       /* supported; `text` describes a valid value */
        APP_RULE_TABLE,       /* the same for a table or a list, which may be empty */
        APP_RULE_UNSUPPORTED, /* `text` says what happens instead */
        APP_RULE_HARMLESS,    /* the same, and the app works without the key */
        /* Like those two, but `text` names the setting to use instead. */
        APP_RULE_REPLACED,
        APP_RULE_HARMLESS_REPLACED,
    } kind;
    const char *satisfied; /* "a, b": values that ask for what happens anyway; NULL: none */
    const char *text;
};
extern const struct app_rule fly_toml_rules[];

/* Moves the key, if the table has it, into app->scalars as the value of the setting `name`. */
enum fly_status fly_toml_take_scalar(const struct app_file *file, json_t *table, const char *key,
                                     const char *name);
/* The same for the top-level key of each setting that has no value yet. */
enum fly_status fly_toml_take_scalars(const struct app_file *file);

/* A reader works between these two calls, and removes each key that takes effect from its table.
 * The second call reports all other keys, even those of a table that the reader has removed. */
void app_settings_begin(struct app_file *file);
void app_settings_end(struct app_file *file, const struct app_rule *rules);
/* Gives the reason to report if the key stays unused. NULL as `key`: every key below the table. */
void app_ignore(const struct app_file *file, const json_t *table, const char *key,
                const char *reason);
/* Iterates over a value that is either one table or a list of tables; NULL: the end. */
json_t *app_table_at(json_t *value, size_t index);

/* A string, number or boolean as text. False, and "": it is something else, or too long. */
bool app_value_text(const json_t *value, char *out, size_t max);
/* A number from 1 to `max`, which may be written as a string; 0: there is none. */
uint32_t app_get_number(const json_t *table, const char *key, uint32_t max);
/* Removes a value from its table. NULL: it is not there. The caller frees it. */
json_t *app_take(json_t *table, const char *key);
/* The following functions remove only a valid value, so an invalid one is reported. */
bool app_take_text(json_t *table, const char *key, char *out, size_t max);
uint32_t app_take_number(json_t *table, const char *key, uint32_t max);
/* A number of cores from 0.01 to 1024, in thousandths; 0: there is none. */
uint32_t app_take_millicores(json_t *table, const char *key);
/* The app's name. */
void app_take_name(const struct app_file *file, json_t *table, const char *key);
/* Moves all strings, numbers and booleans to the object `out` as strings. 3.10 stays "3.10". */
void app_take_strings(const struct app_file *file, json_t *table, json_t *out);
/* The program's environment variables. Call it once the port is known. `table` may be NULL. */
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
/* For a program, reports the keys of choices.h, which the deploy has read before. */
void fly_toml_take_choices(const struct app_file *file);
/* Takes its release_command. Refuses one that would not run. */
enum fly_status fly_toml_take_release(const struct app_file *file);
/* Takes `sleep`, or else auto_stop_machines. Call it before the service is taken. */
enum fly_status fly_toml_take_sleep(const struct app_file *file);
/* Takes args, build-target and ignorefile from the table [build], which may be NULL. */
void fly_toml_take_build_settings(const struct app_file *file, json_t *build);
/* The value of a top-level key, or else of another name that fly.io accepts for it. */
json_t *app_tables(const struct app_file *file, const char *key, const char *alias);
/* The declared processes other than the main one, by name. */
json_t *fly_toml_others(const struct app *app);
/* Whether the table's `processes` allow it for this process. "": the main process, which has no
 * name in this file. */
bool fly_toml_applies(const struct app *app, const json_t *table, const char *process);
bool fly_toml_names_other(const struct app *app, const json_t *table);
/* Takes the table's `processes`, and reports unknown names. `main_only` says what another process
 * in that list lacks; NULL: the table works for every process. */
void fly_toml_take_group(const struct app_file *file, json_t *table, const char *process,
                         const char *main_only);
void fly_toml_take_vms(const struct app_file *file, const char *process);
enum fly_status fly_toml_take_services(const struct app_file *file, const char *process);
/* Appends one table, or a list of tables, to the array `checks`. */
void fly_toml_list_checks(json_t *checks, json_t *tables);
/* Of `checks` and the table [checks], takes the first HTTP check, or else the first TCP check. */
void fly_toml_take_checks(const struct app_file *file, json_t *checks, const char *process);
/* Takes the keys publish, private and http2. */
enum fly_status fly_toml_take_publishing(const struct app_file *file);
/* Publishes the ports of a service, and takes its h2_backend. */
enum fly_status fly_toml_take_ports(const struct app_file *file, json_t *service);
/* Takes the known handlers of its ports. Call it after fly_toml_is_raw. */
void fly_toml_take_handlers(json_t *service);
bool fly_toml_is_udp(const json_t *service);
/* Whether the service has ports, and none of them has the handler http. */
bool fly_toml_is_raw(const json_t *service);
/* shipwreck.toml of Kraken. `lang`: python3, node, static, or what is not known. */
enum fly_status shipwreck_toml_read(struct app_file *file, char lang[static APP_WORD_SIZE]);
/* `web: COMMAND`, and other processes. Without web, the first one is the main process. */
enum fly_status procfile_read(struct app_file *file, char *text);

/* It starts with this command, as `why` says; if it has room. */
__attribute__((format(printf, 4, 5))) void app_start(struct app *app, enum app_basis basis,
                                                     const char *why, const char *format, ...);

/* What the files of a language say: fills `start` if they do, and `packages`. */
enum fly_status python_find(struct app *app, const char *folder, struct fly_error *error);

#endif
