/*
 * command - what every subcommand of flyrpc shares: its options, its connection, its way to fail.
 *
 * A subcommand describes itself with a struct command_spec, calls command_begin, does its work and
 * returns command_end's or command_fail's exit code (client/lib/output/exits.h). Data goes to
 * stdout, people's text to stderr; with --json an error is also an object on stdout.
 */
#ifndef FLY_CLIENT_COMMAND_H
#define FLY_CLIENT_COMMAND_H

#include <argp.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "client/lib/config/settings.h"
#include "client/lib/output/exits.h"
#include "client/lib/session/session.h"
#include "proto/model/vmid.h"

enum { COMMAND_WORDS_MAX = 64, COMMAND_VARIABLE_WORDS_MAX = 1 + 1024 /* an app and variables */ };

struct command;
struct command_spec;

/* How a command gets an app that is not its first argument: see client/apps/app_argument.h. */
struct command_app {
    const char *help; /* of -a */
    /* Returns the app of the current directory, or NULL if the arguments stay as they are. */
    const char *(*find)(struct command *command, const struct command_spec *spec);
};

struct command_spec {
    const char *name;          /* "flyrpc launch" */
    const char *args_doc;      /* "VM", NULL: no arguments */
    const char *doc;           /* what it does, then \v, then the rest */
    const char *example;       /* as in proto/base/help.h; NULL: that of its command_entry */
    const char *usual;         /* likewise */
    const char *const *groups; /* likewise */
    int words_min;             /* arguments that are not options */
    int words_max;
    bool local;                /* talks to no edge: no --addr, --token, --timeout */
    bool program;              /* takes a program with its arguments behind -- */
    bool bare_program;         /* … or, as with Docker, right behind the app */
    bool bare_keeps_separator; /* a -- within such a program is its own, and no mistake */
    bool over_nng;             /* reaches the edge through libnng, unless that is turned off */
    const struct argp_option *options; /* of its own; may be NULL */
    /* Takes one of `options` into `user`. May call command_usage. */
    void (*take)(int key, const char *value, void *user);
    void *user;
    /* Not NULL: the first argument is an app, and the command takes -a. command_begin puts the app
     * into words[0] wherever it comes from, so `words_min` and `words_max` count it. */
    const struct command_app *app;
    /* Whether a first argument looks like one that follows the app, as 3 does for `scale`. NULL:
     * the app is omitted only if there are fewer than `words_min` arguments. */
    bool (*follows_app)(const char *word);
};

struct command {
    const char *name;
    bool json;
    struct settings flags; /* what the command line said */
    struct settings settings;
    char ca_pem[SETTINGS_CA_MAX];
    int64_t timeout_ms;
    int64_t timeout_given_ms; /* 0: the default counts */
    struct frame_trace trace; /* --trace, or of the environment, if trace_given */
    bool trace_said;
    bool trace_given;
    const char *words[COMMAND_VARIABLE_WORDS_MAX];
    int word_count;
    bool takes_app; /* words[0] may name an app */
    bool names_app; /* words[0] is from -a or the directory, so it never means a plain VM */
    /* Set by who can do with several VMs, if they are copies of one app: command_vm_word finds them
     * all, and tells one that is well if there is one. */
    bool takes_copies;
    char (*copies)[VMID_TEXT_SIZE]; /* NULL: there are not several */
    size_t copy_count;
    bool found_vm;  /* words[0] was a whole id, or the name of a VM */
    bool nameless;  /* the token may not list VMs: words were taken for ids alone */
    char **program; /* what stood behind --, which has become NULL; ends with NULL */
    size_t program_count;
    struct session session;
};

/* Reads the command line and the settings; leaves the process with 64 when they are wrong and with
 * 0 after --help. Afterwards the session is ready to connect. One command a process. */
void command_begin(struct command *command, const struct command_spec *spec, int argc, char **argv);
/* After the user has chosen this context: warns if variables keep commands from using it. */
void command_warn_of_overrides(const struct command *command, const char *context);
/* Notes what the command changed, with the name by which it can be found again. It is said on
 * stderr if stdout does not take the output: who sees only an error would do it a second time. */
__attribute__((format(printf, 2, 3))) void command_did(struct command *command, const char *format,
                                                       ...);
/* Ends the session, and the output: EXIT_ERROR instead of `code` when stdout did not take it all.
 */
int command_end(struct command *command, int code);

/* The `take` of a command whose one option has no value: `user` is a bool, and becomes true. */
void command_take_flag(int key, const char *value, void *user);

/* Says what was wrong with the command line and leaves with 64. `hint` may be NULL. */
_Noreturn __attribute__((format(printf, 1, 2))) void command_usage(const char *format, ...);
_Noreturn void command_usage_because(Fly__V1__Cause cause, const char *text);
/* Shows the failure and says the exit code for it. */
int command_fail(const struct command *command, const struct failure *failure);
/* For what an edge answered and should not have. */
int command_fail_text(const struct command *command, const char *message);
/* The same with another code than the failure's own. */
int command_fail_as(const struct command *command, const struct failure *failure, int code);
/* A line for people on stderr, after the command's name. The text is cleaned. */
__attribute__((format(printf, 2, 3))) void command_say(const struct command *command,
                                                       const char *format, ...);

/* Limits what the calls from now on take together, if that has not begun: the time to what was
 * given with --timeout, else to one that lists with many pages need. command_call and command_try
 * do it by themselves. */
void command_limit(struct command *command);
/* Calls with retries within the timeout. FLY_OK, or the exit code is in *code after the failure was
 * shown. Finish the reply in both cases. `doubtful`: the call changes something, so that a lost
 * answer means "try again" (75). */
enum fly_status command_call(struct command *command, const struct rpc_method *method,
                             const ProtobufCMessage *request, bool doubtful,
                             struct rpc_reply *reply, int *code);
/* Shows the failure of such a doubtful call, and returns the exit code. */
int command_fail_doubtful(struct command *command, struct failure *failure);
/* As command_call, but the failure is the caller's to show and to finish; NULL: nobody asks why. */
enum fly_status command_try(struct command *command, const struct rpc_method *method,
                            const ProtobufCMessage *request, struct rpc_reply *reply,
                            struct failure *failure);
/* For a detail that the command can do without: one short attempt, whose failure is not shown. */
bool command_try_once(struct command *command, const struct rpc_method *method,
                      const ProtobufCMessage *request, struct rpc_reply *reply);

/* False: the failure was shown, and *code is how the command ends. */
bool command_connect(struct command *command, int *code);
/* Likewise for session_requires. */
bool command_requires(struct command *command, enum cluster_change change, int *code);

/* A list that comes in pages: room for the next one's reply, behind those that are kept. */
struct rpc_reply *command_next_page(struct rpc_reply **pages, size_t *count);
void command_free_pages(struct rpc_reply *pages, size_t count);

/* Opens it with xdg-open; the exit code. */
int command_open_url(const struct command *command, char *url);

/* An edge that is older than the call says so in a programmer's words: here are better ones. */
void command_explain_old(const struct command *command, struct failure *failure);
#endif
