/*
 * app - how the program of a folder is started, as the files in it say (docs/guides/BUILDS.md has
 * the order in which they are looked at).
 *
 * `flyrpc deploy` asks for no file of its own: most folders tell already.
 */
#ifndef FLY_CLIENT_SOURCE_DETECT_APP_H
#define FLY_CLIENT_SOURCE_DETECT_APP_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/apps.pb-c.h"
#include "proto/base/start_script.h"
#include "proto/base/status.h"
#include "proto/model/placement.h"
#include "proto/model/ports/published.h"

enum { APP_TEXT_SIZE = 4096, APP_WORD_SIZE = 512, APP_FILE_MAX = 1 << 20 };

/* How a start command that detection has written runs gunicorn. */
enum app_gunicorn {
    APP_NO_GUNICORN,
    APP_GUNICORN_COMMAND,  /* as a program, which reads gunicorn.conf.py */
    APP_GUNICORN_EMBEDDED, /* as a library, in place of the framework's development server */
};
enum { APP_PIP_SIZE = 6656 };
enum { APP_PORT = 8080 }; /* if neither a file nor an option names one */

enum { APP_PROCESSES_MAX = 32, APP_PROCESS_NAME_SIZE = 33 };
#define APP_RELEASE_PROCESS "release" /* the name under which hosts store the release command */

/* Keys of [build], and of `habits`. */
#define APP_SHORT_TAGS "php_short_tags"
#define APP_DENY_HASHES "php_deny_password_hashes"

enum app_kind {
    APP_UNKNOWN,
    APP_PROGRAM, /* `start` */
    APP_SITE,    /* the files of `site` */
    APP_IMAGE,   /* `image` */
    APP_BUILD,   /* an image that is made from `build` */
};

enum app_language {
    APP_NO_LANGUAGE,
    /* Hosts can build these. */
    APP_PYTHON,
    APP_NODE,
    APP_GO,
    /* Only a generated Dockerfile builds these. */
    APP_PHP,
    APP_RUBY,
    APP_RUST,
    APP_JAVA,
    APP_BUN,
    APP_DENO,
    APP_HUGO,
    APP_JEKYLL,
    APP_LANGUAGES,
};

/* Whether a Django project accepts the names NAME.localhost and NAME.local. */
enum app_host_names {
    APP_HOST_NAMES_UNKNOWN,
    APP_HOST_NAMES_ADDED,   /* `exports` adds them to those of its settings */
    APP_HOST_NAMES_MISSING, /* its settings list only other names */
};

enum app_image_need {
    APP_IMAGE_POSSIBLE,
    APP_IMAGE_PREFERRED, /* the start command may also work with the programs of a host */
    APP_IMAGE_REQUIRED,
};

/* The details of a check in fly.toml; 0 or NULL: not given. */
struct app_check {
    bool declared; /* the file has a check, even one without details */
    int64_t interval_ms;
    int64_t timeout_ms;
    int64_t grace_period_ms;
    json_t *headers; /* "Name: value" */
};

/* What has decided how the app starts. */
enum app_basis {
    APP_BY_OTHER,
    APP_BY_PACKAGE, /* package.json, unless one of the next two applies */
    APP_BY_SVELTEKIT,
    APP_BY_VITEPRESS,
    APP_BY_INDEX_PAGE, /* an index.html in the directory `site` */
    APP_BY_RACK,
    APP_BY_DJANGO,
};

struct app {
    enum app_kind kind;
    enum app_basis basis;
    char why[APP_WORD_SIZE];       /* the basis for people: "package.json: scripts.start" */
    char start[APP_TEXT_SIZE];     /* for a shell, in the folder; in place of an image's CMD */
    char npm[APP_TEXT_SIZE];       /* likewise, once before it: installs its packages; "": none */
    char build_npm[APP_TEXT_SIZE]; /* then makes of them what runs; "": that is there */
    char pip[APP_PIP_SIZE];        /* the same of Python's */
    char release[APP_TEXT_SIZE];   /* likewise, once before a new release takes over; "": nothing */
    char site[APP_WORD_SIZE];      /* below the folder; "": that itself */
    char image[APP_WORD_SIZE];
    char build[APP_WORD_SIZE]; /* a Dockerfile below the folder, which may also build a site */

    enum app_language language; /* none, or one that only a generated Dockerfile builds */
    enum app_image_need image_need;
    char document_root[APP_WORD_SIZE]; /* of PHP or a site, below the folder */
    const char *given_root;            /* input: the value of --document-root; NULL: none */
    bool states_root;                  /* that option or flylight.toml has set `document_root` */
    bool declines_compose;             /* flylight.toml has an empty compose_files */
    bool generated; /* the deploy has chosen to generate the Dockerfile; `build` is only a name */

    char exports[APP_WORD_SIZE * 6]; /* shell commands that set variables before `start` */
    char serving[3 * APP_TEXT_SIZE]; /* these follow, and count in no digest */
    bool installs_own;               /* the installation reads source files, so it is not cached */
    bool single_page;                /* a built site answers unknown paths with index.html */
    const char *dockerfile;          /* of a refused app: one to start from; NULL: none */
    enum app_host_names host_names;
    bool turns_debug_off; /* Django starts without the DEBUG of its settings */
    bool collects_static; /* a build step runs Django's collectstatic */
    size_t collect_at;    /* where `build_npm` still lacks that step's commands; 0: nowhere */
    enum app_gunicorn gunicorn;
    bool starts_flask;      /* detection has written `start` for a Flask app */
    unsigned django_major;  /* of the Django that is installed without a manifest; 0: none is */
    bool yields_to_compose; /* a Compose file that runs the app precedes `start` */
    const char *bun_lock;   /* the only lock file is this one, but `npm` does not use it; or NULL */
    /* Inputs for app_follows. */
    bool is_new;
    json_t *habits; /* how the app's releases are built, which the next deploy keeps */

    char name[FLY_NAME_SIZE];   /* what follows is "" or 0 where nobody said */
    char health[APP_WORD_SIZE]; /* "/path" */
    struct app_check check;
    uint32_t port;
    struct published published;
    bool raw_port; /* `port` belongs to a published service without the handler http */
    uint32_t cores;
    uint32_t millicores; /* that it reserves; 0: it shares the CPU */
    uint64_t memory_bytes;
    uint32_t count;
    const char *command;         /* input: the command after --, as shell text; NULL: none */
    char process[FLY_NAME_SIZE]; /* a declared process with that command, other than the web one */
    char main[APP_PROCESS_NAME_SIZE]; /* the declared name of the main process; "": none */
    /* The other processes by name. Each may have "command", "image", "count", "cores" and
     * "memory_bytes". Empty if `command` is set. */
    json_t *processes;
    /* Inputs for reading the files again, once `processes` is known; NULL: not given. */
    const json_t *others; /* that result: tables for these processes do not apply to the main one */
    const char *wanted;   /* read the size and volumes of this process instead */
    bool worker;          /* it answers no requests */
    /* Keys of [build], each as {"value", "place"}: args, build-target, ignorefile, those for PHP,
     * and "variables", which maps arguments to the app's variables that supply them. May be NULL.
     */
    json_t *build_settings;
    bool release_uses_entrypoint; /* `release` comes from a fly.toml */
    json_t *env;                  /* texts by name */
    json_t *cron;                 /* by name: "TIMES\nCOMMAND" */
    json_t *mounts;               /* of volumes: "NAME:/PATH:SIZE" */
    json_t *notes;                /* "fly.toml:12: …": what is not as the files want it */
    /* A mistake in flylight.toml that could publish a private app. It prevents only a deploy, so
     * app_find does not fail. */
    struct fly_error slip;
    json_t *folds; /* of the notes that need no action: see note_folds.h */
    /* Where a setting is written, such as "fly.toml:12: internal_port". The key is the option that
     * overrides the setting, "env NAME" or "process NAME". */
    json_t *places;
    /* The settings of client/lib/app_settings.h for which fly.io has no key, by name. Each is a
     * text, which is "" for a flag, or an array of texts. */
    json_t *settings;
    /* The values of top-level `toml_key`s, by the setting's name: texts and booleans. Unlike
     * `settings`, they never become options, which count in a release's digest. */
    json_t *scalars;
};

void app_init(struct app *app);
void app_fini(struct app *app);

/* These read app->scalars. The text is "" if the file has none. */
const char *app_scalar_text(const struct app *app, const char *name);
bool app_turns_on(const struct app *app, const char *name);

/* INVALID_ARGUMENT: a file is wrong, "fly.toml:12: …"; NOT_FOUND: nothing says how to start it. */
enum fly_status app_find(struct app *app, const char *folder, struct fly_error *error);
/* Adds notes about the configuration files in the directory that app_find does not read. */
void app_note_other_files(struct app *app, const char *folder);
/* Adds a note if a Django project's settings list the only host names that it accepts. May set
 * app->host_names. */
void python_note_django_hosts(struct app *app, const char *folder);

/* Installs Django for a project from `django-admin startproject`, which lists no dependencies. */
void python_supply_django(struct app *app, const char *folder);
/* Whether a rule applies that would change how older apps are built. A new app adopts the rule, and
 * a live app follows it only if its current release does. */
bool app_follows(struct app *app, const char *rule);
/* After app_find has found no start: whether the files are an application, and not only the
 * settings of tools. */
bool app_is_evident(const char *folder);

/* The start command that versions before 0.14.0 detected for Django. */
#define APP_OLD_DJANGO_START "python3 manage.py runserver --noreload 0.0.0.0:$PORT"

/* Where in its folder an app has the packages of Python. */
#define APP_PYTHON_PACKAGES START_SCRIPT_PACKAGES
/* Its package manager, and the warnings of its installation. */
#define APP_TOOLS START_SCRIPT_TOOLS
#define APP_WARNINGS APP_TOOLS "/warnings"

/* A link to the archive that a Java build made. */
#define APP_JAR APP_TOOLS "/app.jar"
/* The last stage of a Dockerfile whose result is a static site. */
#define APP_SITE_STAGE "FROM scratch AS flylight-site"

/* Whether the uploaded files are installed or built before the app starts. */
bool app_has_steps(const struct app *app);
/* Whether a Dockerfile builds the app's image or site. */
bool app_has_dockerfile(const struct app *app);
/* Whether the app's language installs package.json by itself. */
bool app_installs_without_npm(const struct app *app);
/* Sets app->generated, and drops the steps that the language's own tool replaces. */
void app_set_generated(struct app *app, const char *folder);
/* Whether one of the app's commands has one of these words, which spaces separate. */
bool app_runs(const struct app *app, const char *words);
/* Sets `basis` and `why`. */
__attribute__((format(printf, 3, 4))) void app_set_basis(struct app *app, enum app_basis basis,
                                                         const char *format, ...);
/* Whether package.json is the basis. */
bool app_is_from_package(const struct app *app);

/* After a site's build, writes its output to stdout as a tar archive. The build began when $d/began
 * was written. $1 is from app_site_directory, and $2 is not empty for a single-page app. */
extern const char app_site_script[];
/* The directory to serve if the build writes no page; "": none. */
void app_site_directory(const struct app *app, char out[static APP_WORD_SIZE + 2]);

/* What a shell runs in a new VM: copies the folder to its disk, installs the packages there unless
 * they are in it, and becomes the program, or another one that is told behind the script. */
enum { APP_SCRIPT_SIZE = 8 * APP_TEXT_SIZE + 2 * APP_WORD_SIZE };
void app_script(const struct app *app, bool installs, char out[static APP_SCRIPT_SIZE]);
/* What APP_IMAGE_SHELL runs for the command `start` in a generated image. */
#define APP_IMAGE_SHELL "bash" /* dash would remove variables such as discovery.type */
void app_image_script(const struct app *app, const char *start, char out[static APP_SCRIPT_SIZE]);
/* The start command in a script of this or an earlier version; NULL: it is no such script. */
const char *app_script_command(const char *script);
/* What stands before a command that runs beside the program, in a VM where that does. */
void app_script_beside(char out[static APP_SCRIPT_SIZE]);
/* The middle of it: " && npm ci …". */
void app_script_install(const struct app *app, char out[static APP_SCRIPT_SIZE]);

/* Whether FOLDER/NAME is a file, or a folder. */
bool app_has(const char *folder, const char *name);
/* Whether there is something of this name, but outside of the folder. */
bool app_leaves(const char *folder, const char *name);
/* Its text into out[APP_FILE_MAX]; NOT_FOUND, and no error, if it is not there. */
enum fly_status app_read(const char *folder, const char *name, char *out, struct fly_error *error);
/* *package is NULL if there is no package.json. The caller frees it. */
enum fly_status node_read(const char *folder, json_t **package, struct fly_error *error);
/* NOT_FOUND: the directory of a static site contains a page that a server must execute. */
enum fly_status languages_check_site(struct app *app, const char *directory,
                                     struct fly_error *error);

#endif
