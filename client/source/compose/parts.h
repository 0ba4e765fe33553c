/*
 * parts - what the files of the Compose reader share.
 *
 * A document is a tree of values and a tree of origins. An origin is an object with the origins of
 * the keys below it, the key's "FILE:LINE" under ORIGIN_LINE, and true under ORIGIN_REPLACES if the
 * key has the tag !reset or !override. The items of a list have the origin of the list.
 */
#ifndef FLY_CLIENT_SOURCE_COMPOSE_PARTS_H
#define FLY_CLIENT_SOURCE_COMPOSE_PARTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "client/source/compose/compose.h"
#include "proto/base/bytes.h"

/* Keys with control characters are refused, so these cannot collide with a key. */
#define ORIGIN_LINE "\n"
#define ORIGIN_REPLACES "\t"

enum {
    COMPOSE_FILE_BYTES_MAX = 4 << 20,
    COMPOSE_DEPTH_MAX = 64,
    COMPOSE_FILES_MAX = 256,
    COMPOSE_SERVICES_MAX = 1000,
    COMPOSE_EXPANDED_MAX = 32 << 20, /* the approximate size of a project's values in memory */
};

struct compose_document {
    json_t *values;
    json_t *origins;
};

struct compose_reader {
    const struct compose_request *request;
    json_t *variables; /* of the project or the included project that is being read */
    json_t *unset;     /* the variables that were already reported */
    json_t *shell;     /* the process's variables; true for those that were used */
    json_t *split;     /* these three: as in compose_project */
    json_t *inactive;
    json_t *open_arguments;
    json_t *files;
    json_t *texts;
    json_t *variable_files;
    json_t *warnings;
    json_t *folds;   /* may be NULL */
    size_t expanded; /* toward COMPOSE_EXPANDED_MAX */
    struct fly_error *error;
};

/* Functions that return false or NULL have set the reader's error, unless they say otherwise. */

/* reader.c */
__attribute__((format(printf, 3, 4))) bool
compose_refuse(struct compose_reader *r, const json_t *origin, const char *format, ...);
/* The origin of `key`, or `origin` if no file has that key. */
json_t *compose_below(json_t *origin, const char *key);
/* Counts values that aliases, references, ranges or `extends` create. */
bool compose_spend(struct compose_reader *r, const json_t *origin, size_t bytes);
/* The text of a file, which the caller frees. The error is NOT_FOUND if the file is missing. */
char *compose_file_text(struct compose_reader *r, const json_t *origin, const char *path,
                        size_t *size);
bool compose_file_exists(const char *directory, const char *path);
/* A new string: `path` below `directory`, unless it is absolute, and without . and .. */
json_t *compose_join(const char *directory, const char *path);
json_t *compose_parent(const char *path);
/* The object under `key`, which is created if it is missing or null. */
json_t *compose_member(json_t *object, const char *key);
const char *compose_text(const json_t *object, const char *key);
/* Takes `value`, and sets it unless the object has the key. */
void compose_default(json_t *object, const char *key, json_t *value);
bool compose_contains(const json_t *list, const char *text);

/* variables.c */
const char *compose_variable(const struct compose_reader *r, const char *name);
json_t *compose_interpolate(struct compose_reader *r, const json_t *origin, const char *text);
/* Adds the variables of a file to `into`. `raw`: the file has no quotes and no references. */
bool compose_env_file(struct compose_reader *r, const json_t *origin, const char *path, bool raw,
                      json_t *into);
/* The same for a file whose variables only references use. */
bool compose_variables_file(struct compose_reader *r, const json_t *origin, const char *path,
                            json_t *into);

/* templates.c. Values from the two functions above are templates (client/lib/input/template.h). */
/* Expands the references that no secret can fill, or all of them. */
bool compose_settle(struct compose_reader *r, const struct compose_document *document, bool all);
/* Expands the variables whose names begin with `prefix`. */
void compose_settle_variables(json_t *variables, const char *prefix);
/* Expands the resolved project and its variables. Returns compose_project.templates. */
json_t *compose_templates(struct compose_reader *r, const struct compose_document *project);

/* scalar.c. Conversions return a new value, or NULL for a bad value without setting an error. */
json_t *compose_plain_scalar(const char *text); /* NULL: it is a string */
json_t *compose_to_text(json_t *value);
json_t *compose_to_bool(json_t *value);
json_t *compose_to_integer(json_t *value);
json_t *compose_to_number(json_t *value);
json_t *compose_to_bytes(json_t *value);
json_t *compose_to_duration(json_t *value);
json_t *compose_to_mode(json_t *value);

/* short_forms.c: conversions to the long form, as in scalar.c */
json_t *compose_to_list(json_t *value);
json_t *compose_to_pairs(json_t *value);
json_t *compose_to_labels(json_t *value);
/* As in Docker Compose, a shell operator ends the command. *cut is then set. */
json_t *compose_to_words(json_t *value, bool *cut);
json_t *compose_to_hosts(json_t *value);
json_t *compose_to_mount(json_t *value);
json_t *compose_to_device(json_t *value);
/* ports.c */
json_t *compose_to_ports(json_t *value);

/* yaml.c: the documents of a file, as a list of [values, origins] with variables expanded */
json_t *compose_parse(struct compose_reader *r, const char *path, const char *text, size_t size);
/* schema.c: checks types and converts short forms */
bool compose_normalize(struct compose_reader *r, const struct compose_document *document);
/* merge.c: `over` takes precedence. */
void compose_merge(const struct compose_document *base, const struct compose_document *over);
void compose_drop_duplicates(json_t *service);
/* load.c: merges the files into `out`, with what they extend and include */
bool compose_load(struct compose_reader *r, json_t *paths, const struct compose_document *out);
/* resolve.c: applies profiles and defaults, and folds env_file into environment */
bool compose_resolve(struct compose_reader *r, const struct compose_document *project,
                     const json_t *profiles);
/* references.c: checks what services refer to, and drops resources that no service uses */
bool compose_check_references(struct compose_reader *r, const struct compose_document *project);

#endif
