#include "client/source/dockerfile/build_args.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "client/source/dockerfile/instruction.h"
#include "proto/base/check.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_"
#define ALIAS_PREFIX "FLYLIGHT_ARG_"

/* --- the variables --- */

/* False: a shell cannot export the name, or the variable would configure the builder itself. */
static bool fits_environment(const char *name)
{
    /* These name paths, users and modes. */
    static const char *const reserved[] = {"BASH*",
                                           "EUID",
                                           "GROUPS",
                                           "IFS",
                                           "LINENO",
                                           "OPTIND",
                                           "PPID",
                                           "PWD",
                                           "RANDOM",
                                           "SECONDS",
                                           "SHELLOPTS",
                                           "SHLVL",
                                           "UID",
                                           "_*",
                                           "BUILDAH_*",
                                           "BUILDKIT_*",
                                           "BUILDX_*",
                                           "CONTAINERS_*",
                                           "DOCKER_API_VERSION",
                                           "DOCKER_BUILDKIT",
                                           "DOCKER_CERT_PATH",
                                           "DOCKER_CONFIG",
                                           "DOCKER_CONTEXT",
                                           "DOCKER_HOST",
                                           "DOCKER_TLS*",
                                           "FLYLIGHT_ARG_*",
                                           "GODEBUG",
                                           "HOME",
                                           "LD_*",
                                           "PATH",
                                           "REGISTRY_AUTH_FILE",
                                           "SSL_CERT_DIR",
                                           "SSL_CERT_FILE",
                                           "STORAGE_DRIVER",
                                           "STORAGE_OPTS",
                                           "TMPDIR",
                                           "USER",
                                           "XDG_*"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(reserved); i++) {
        if (fnmatch(reserved[i], name, 0) == 0) {
            return false;
        }
    }
    return strspn(name, LETTERS) > 0 && name[strspn(name, LETTERS "0123456789")] == '\0';
}

/* NULL: the build has no such argument. */
static const char *value_of(const struct build_args *args, const char *name)
{
    const json_t *value = json_object_get(args->given, name);

    return json_is_null(value) ? getenv(name) : json_string_value(value);
}

static bool is_inlined(const struct build_args *args, const char *name)
{
    return json_object_get(args->inlined, name) != NULL;
}

static bool has_alias(const struct build_args *args, const char *name)
{
    return value_of(args, name) != NULL && !is_inlined(args, name) &&
           (args->aliases_all || !fits_environment(name));
}

bool build_args_is_proxy(const char *name)
{
    static const char *const proxies[] = {"ALL_PROXY", "FTP_PROXY", "HTTP_PROXY", "HTTPS_PROXY",
                                          "NO_PROXY"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(proxies); i++) {
        if (strcasecmp(name, proxies[i]) == 0) {
            return true;
        }
    }
    return false;
}

static json_t *list_values(const struct build_args *args, bool only_aliased)
{
    json_t *values = json_object();
    const char *name = NULL;
    const json_t *unused = NULL;

    json_object_foreach(args->given, name, unused)
    {
        const char *value = value_of(args, name);
        if (value != NULL && (!only_aliased || has_alias(args, name))) {
            (void)json_object_set_new(values, name, json_string_nocheck(value));
        }
    }
    return values;
}

json_t *build_args_values(const struct build_args *args)
{
    return list_values(args, false);
}

json_t *build_args_list_aliased(const struct build_args *args)
{
    return list_values(args, true);
}

/* The caller frees it. */
static char *make_alias(const char *name)
{
    char *alias = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&alias, &size);

    FLY_CHECK(out != NULL);
    (void)fputs(ALIAS_PREFIX, out);
    for (const char *at = name; *at != '\0'; at++) {
        if (strchr(LETTERS "0123456789", *at) != NULL) {
            (void)fputc(*at, out);
        } else {
            (void)fprintf(out, "_%02X_", (unsigned char)*at);
        }
    }
    FLY_CHECK(fclose(out) == 0);
    return alias;
}

json_t *build_args_variables(const struct build_args *args)
{
    json_t *variables = json_object();
    const char *name = NULL;
    const json_t *unused = NULL;

    json_object_foreach(args->given, name, unused)
    {
        const char *value = value_of(args, name);
        char *alias = has_alias(args, name) ? make_alias(name) : NULL;
        if (value != NULL && !is_inlined(args, name)) {
            (void)json_object_set_new(variables, alias != NULL ? alias : name,
                                      json_string_nocheck(value));
        }
        free(alias);
    }
    return variables;
}

static void add_assignment(json_t *words, const char *name, const char *value)
{
    char *word = NULL;

    FLY_CHECK(asprintf(&word, "%s=%s", name, value) > 0);
    (void)json_array_append_new(words, json_string_nocheck(word));
    free(word);
}

json_t *build_args_options(const struct build_args *args)
{
    json_t *variables = build_args_variables(args);
    json_t *words = json_array();
    const char *name = NULL;
    const json_t *unused = NULL;

    json_object_foreach(variables, name, unused)
    {
        (void)json_array_append_new(words, json_string_nocheck(name));
    }
    json_object_foreach(args->inlined, name, unused)
    {
        add_assignment(words, name, value_of(args, name));
    }
    json_decref(variables);
    return words;
}

json_t *build_args_environment(const struct build_args *args)
{
    json_t *variables = build_args_variables(args);
    json_t *words = json_array();
    const char *name = NULL;
    const json_t *value = NULL;

    for (char **at = environ; *at != NULL; at++) {
        if (json_object_getn(variables, *at, strcspn(*at, "=")) == NULL) {
            (void)json_array_append_new(words, json_string_nocheck(*at));
        }
    }
    json_object_foreach(variables, name, value)
    {
        add_assignment(words, name, json_string_value(value));
    }
    json_decref(variables);
    return words;
}

/* --- the Dockerfile --- */

static void put_aliased(FILE *out, const char *name)
{
    char *alias = make_alias(name);

    (void)fprintf(out, "ARG %s\nARG %s=\"${%s}\"\n", alias, name, alias);
    free(alias);
}

/* The name that `declaration` begins with, if it has an alias. The caller frees it. */
static char *find_aliased(const struct build_args *args, const char *declaration)
{
    char *name = strndup(declaration, strcspn(declaration, "=" INSTRUCTION_BLANKS));

    FLY_CHECK(name != NULL);
    if (!has_alias(args, name)) {
        free(name);
        return NULL;
    }
    return name;
}

static bool declares_aliased(const struct build_args *args, const char *instruction)
{
    bool found = false;

    for (const char *at = instruction_next_word(instruction); *at != '\0' && !found;
         at = instruction_next_declaration(at)) {
        char *name = find_aliased(args, at);
        found = name != NULL;
        free(name);
    }
    return found;
}

/* Writes one ARG for each declaration of the instruction. */
static void put_declarations(const struct build_args *args, const char *instruction, FILE *out)
{
    for (const char *at = instruction_next_word(instruction); *at != '\0';
         at = instruction_next_declaration(at)) {
        char *name = find_aliased(args, at);
        if (name != NULL) {
            put_aliased(out, name);
        } else {
            (void)fprintf(out, "ARG %.*s\n", (int)(instruction_next_declaration(at) - at), at);
        }
        free(name);
    }
}

static void put_proxies(const struct build_args *args, FILE *out)
{
    const char *name = NULL;
    const json_t *unused = NULL;

    json_object_foreach(args->given, name, unused)
    {
        if (build_args_is_proxy(name) && has_alias(args, name)) {
            put_aliased(out, name);
        }
    }
}

static const char *skip_lines(const char *text, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        text = strchr(text, '\n') + 1;
    }
    return text;
}

char *build_args_declare_aliases(const struct build_args *args, const char *text)
{
    char *instruction = malloc(strlen(text) + 1);
    char *result = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&result, &size);

    FLY_CHECK(instruction != NULL && out != NULL);
    while (*text != '\0') {
        unsigned lines = 0;
        unsigned first = 0;
        const char *heredocs = instruction_read(text, instruction, &lines, &first);
        const char *rest = instruction_skip_heredocs(instruction, heredocs);
        if (instruction_starts_with(instruction, "ARG") && declares_aliased(args, instruction)) {
            const char *start = skip_lines(text, first - 1); /* a comment may be a directive */
            (void)fwrite(text, 1, (size_t)(start - text), out);
            put_declarations(args, instruction, out);
        } else {
            (void)fwrite(text, 1, (size_t)(rest - text), out);
        }
        if (instruction_starts_with(instruction, "FROM") && rest[-1] == '\n') {
            put_proxies(args, out);
        }
        text = rest;
    }
    FLY_CHECK(fclose(out) == 0);
    free(instruction);
    return result;
}
