/*
 * app_settings - the table of everything that a user can say about an app or a deploy.
 *
 * The rows are in app_setting_rows.h. The options of `deploy`, `apps set` and `launch`, the keys of
 * flylight.toml and x-flylight, the fields of the HTTP API, --unset, the kept record and
 * docs/reference/APPS.md all come from them.
 */
#ifndef FLY_CLIENT_LIB_APP_SETTINGS_H
#define FLY_CLIENT_LIB_APP_SETTINGS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { APP_SETTINGS_MAX = 80, SETTING_KEY_SIZE = 32, SETTING_REASON_SIZE = 160 };

enum setting_type {
    SETTING_TEXT,
    SETTING_CHOICE, /* one of the words of `value_name`, which | separates */
    SETTING_NUMBER, /* from 1 to `max` */
    SETTING_FLAG,
    SETTING_LIST,      /* a text that may be repeated */
    SETTING_VARIABLES, /* a list of NAME=VALUE */
    SETTING_CORES,
    SETTING_MEMORY,
    SETTING_WORDS, /* the command after -- */
    SETTING_STATE, /* only --unset names it */
};

enum setting_scope {
    SETTING_OF_DEPLOY, /* it says how a command works, and nothing about the app */
    SETTING_OF_APP,
    SETTING_OF_MAIN_PROCESS,
    SETTING_OF_MAIN_CODE, /* also of the processes that run the main process's files or image */
    SETTING_OF_EACH_PROCESS,
};

enum setting_keeping {
    SETTING_NOT_KEPT,
    SETTING_KEPT_AS_OPTION,  /* in the release's record: client/deploy/kept/record.h */
    SETTING_KEPT_BY_PROJECT, /* likewise, but only for a Compose project */
    SETTING_KEPT_BY_APP,     /* the next deploy reads it from the live release or the app */
};

/* Whether a copy from `backup restore --as` takes a setting of the whole app from the app's files.
 * Those files are the original's, and must not make the copy public or give it standbys. */
enum setting_copying {
    SETTING_COPY_UNSTATED, /* no file can state the setting, or it is not of the whole app */
    SETTING_COPY_GETS,
    SETTING_COPY_LACKS, /* for a flag: a file's value is only a wish, which deploy_wish returns */
};

enum setting_entry {
    SETTING_IN_DEPLOY, /* an option of `flyrpc deploy` */
    SETTING_IN_APPS_SET,
    SETTING_IN_UNSET,
    SETTING_IN_FILE, /* flylight.toml, or for a Compose project x-flylight */
    SETTING_IN_API,
};

/* The sections of a form or a help text, in their order. */
enum setting_group {
    SETTING_GROUP_GENERAL,
    SETTING_GROUP_RESOURCES,
    SETTING_GROUP_PROGRAM,
    SETTING_GROUP_HEALTH,
    SETTING_GROUP_NETWORK,
    SETTING_GROUP_STORAGE,
    SETTING_GROUP_BUILD,
    SETTING_GROUP_REMOVAL,
    SETTING_GROUP_ROLLOUT,
    SETTING_GROUP_COUNT,
};

struct app_setting_group {
    const char *name; /* for programs */
    const char *title;
};

struct app_setting {
    const char *name;  /* of the option; files and the API write _ for - */
    const char *label; /* of its field in a form */
    enum setting_group group;
    const char *value_name;
    const char *help;
    const char *example;
    enum setting_type type;
    enum setting_scope scope;
    enum setting_keeping kept;
    enum setting_copying in_copy;
    uint32_t max;
    char letter; /* of a short option */

    bool of_launch;    /* a plain VM has it too */
    bool needs_port;   /* it means nothing for a process without a port */
    bool needs_source; /* `apps set` can only record it for the next deploy */
    bool detected;     /* without it, a deploy finds a value in the source */

    /* The field of a Workload that holds it, alone or with other settings; NULL: there is none.
     * client/lib/setting_field.h copies and clears that field. */
    const char *field;
    bool only_replicas;      /* a temporary VM beside the app does not get the field */
    bool from_image;         /* the image may complete the field, and a plan reads no image */
    bool records_file_value; /* commands without the source need the value that a file gave */

    /* The option is a short form of another one with this value. */
    const char *alias_of;
    const char *alias_value;

    /* What applies without the setting. A Compose service gets `service_default` as its value. */
    const char *program_default;
    const char *service_default;
    const char *shown_default; /* the value that `apps settings` has for `program_default` */

    /* Keys that fly.io's and Compose's formats have for it. A file must use these. */
    const char *toml_key;
    const char *compose_key;
    const char *api_name; /* if it is not the key in files */
    bool has_field;       /* in StartDeployRequest; other settings travel in its `options` */

    /* Why an entry point refuses it, or what to do instead. */
    const char *not_for_compose;
    const char *not_in_apps_set;
    const char *not_in_files;
    const char *not_in_api;
    const char *removal; /* in place of --unset */
};

extern const struct app_setting app_settings[];
extern const size_t app_setting_count;
extern const struct app_setting_group app_setting_groups[SETTING_GROUP_COUNT];

/* NULL: there is no such setting. */
const struct app_setting *app_setting_find(const char *name);
/* The same for a name that must exist. */
const struct app_setting *app_setting_named(const char *name);
/* Its key in files, and its field in the HTTP API. Both return a text that lasts as long as `out`.
 */
const char *app_setting_key(const struct app_setting *setting, char out[static SETTING_KEY_SIZE]);
const char *app_setting_api_name(const struct app_setting *setting,
                                 char out[static SETTING_KEY_SIZE]);
/* Whether it describes a process, so that each Compose service may have its own value. */
bool app_setting_is_of_process(const struct app_setting *setting);
/* Whether a StartDeployRequest must carry it in a field of its own, where the node checks it, and
 * not in `options`. `changes_app`: the action is CONFIGURE, which takes fewer such fields. */
bool app_setting_has_field(const struct app_setting *setting, bool changes_app);
/* Adds the value of a key in a file to the object `options`, in the form of a record: a text, which
 * is "" for a flag, or an array of texts. A flag that is false adds nothing. Returns NULL, or what
 * the value must be. */
const char *app_setting_read(const struct app_setting *setting, const json_t *value,
                             json_t *options);
/* Why the entry point refuses the setting for this kind of app; NULL: it takes the setting. */
const char *app_setting_refusal(const struct app_setting *setting, enum setting_entry entry,
                                bool is_project, char out[static SETTING_REASON_SIZE]);

#endif
