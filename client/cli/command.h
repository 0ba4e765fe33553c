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
#include "proto/model/region_list.h"
#include "proto/model/vmid.h"

enum { COMMAND_WORDS_MAX = 64 };

struct command_spec {
    const char *name;     /* "flyrpc launch" */
    const char *args_doc; /* "VM", NULL: no arguments */
    const char *doc;      /* what it does, then \v, then the rest */
    const char *example;  /* as in proto/base/help.h; NULL: that of its command_entry */
    const char *usual;    /* likewise */
    int words_min;        /* arguments that are not options */
    int words_max;
    bool local;                        /* talks to no edge: no --addr, --token, --timeout */
    bool program;                      /* takes a program with its arguments behind -- */
    const struct argp_option *options; /* of its own; may be NULL */
    /* Takes one of `options` into `user`. May call command_usage. */
    void (*take)(int key, const char *value, void *user);
    void *user;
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
    const char *words[COMMAND_WORDS_MAX];
    int word_count;
    /* Set by who can do with several VMs, if they are copies of one app: command_vm_word finds them
     * all, and tells one that is well if there is one. */
    bool takes_copies;
    char (*copies)[VMID_TEXT_SIZE]; /* NULL: there are not several */
    size_t copy_count;
    bool nameless;  /* the token may not list VMs: words were taken for ids alone */
    char **program; /* what stood behind --, if it is taken; ends with NULL */
    size_t program_count;
    struct session session;
};

/* Reads the command line and the settings; leaves the process with 64 when they are wrong and with
 * 0 after --help. Afterwards the session is ready to connect. One command a process. */
void command_begin(struct command *command, const struct command_spec *spec, int argc, char **argv);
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
/* Shows the failure and says the exit code for it. */
int command_fail(const struct command *command, const struct failure *failure);
/* For what an edge answered and should not have. */
int command_fail_text(const struct command *command, const char *message);
/* The same with another code than the failure's own. */
int command_fail_as(const struct command *command, const struct failure *failure, int code);
/* A line for people on stderr, after the command's name. The text is cleaned. */
__attribute__((format(printf, 2, 3))) void command_say(const struct command *command,
                                                       const char *format, ...);

/* Prints one JSON value and a newline on stdout, and frees it. NULL (no memory) ends the process.
 */
void command_put_json(json_t *value);
/* Prints an array, one element a line, and frees it. */
void command_put_json_lines(json_t *array);
/* The same of what is not held in one piece: each element with its index, then their number. */
void command_put_json_element(json_t *value, size_t index);
void command_end_json_elements(size_t count);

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
/* The same, but the failure is the caller's to show and to finish; NULL: nobody asks why. */
enum fly_status command_try(struct command *command, const struct rpc_method *method,
                            const ProtobufCMessage *request, struct rpc_reply *reply,
                            struct failure *failure);

/* Calls once at each node that may know, the edge first and then those that admit: a second try
 * could make a second token that nobody ever sees. Finish reply and failure. */
enum fly_status command_call_admitting(struct command *command, const struct rpc_method *method,
                                       const ProtobufCMessage *request, struct rpc_reply *reply,
                                       struct failure *failure);
/* A --scope with commas, "launch,read"; people write a blank behind a comma. Usage error else. */
uint32_t command_scopes(const char *value);

/* Whether the edge is of release 0.`minor` or later; else *code is how the command ends. */
bool command_need(struct command *command, unsigned minor, int *code);

/* A list that comes in pages: room for the next one's reply, behind those that are kept. */
struct rpc_reply *command_next_page(struct rpc_reply **pages, size_t *count);
void command_free_pages(struct rpc_reply *pages, size_t count);

/* A picture older than this is shown with its age: three of the stream's heartbeats. */
enum { COMMAND_STALE_MS = 3000, COMMAND_AGE_TEXT = 32 };
/* "12 s", "3 min", "5 h", "2 d"; "ever" for what was never heard. */
void command_age_text(uint64_t age_ms, char out[static COMMAND_AGE_TEXT]);

/* "4 cores, 6 GB" */
enum { COMMAND_SIZE_TEXT = 64 };
void command_size_text(uint32_t cores, uint64_t memory_bytes, char out[static COMMAND_SIZE_TEXT]);
/* Says which slices' machines are missing in what was shown. The exit code. */
int command_say_unheard(const struct command *command, char *const *slices, size_t count);
/* Prints a "key  value" line; the value is cleaned. */
void command_put_line(const char *key, const char *value);
/* Prints a VM as such lines. */
void command_put_vm(const struct command *command, const Fly__V1__Vm *vm);
/* Prints a "name: note" line, cleaned. */
void command_put_note(const char *name, const char *note);
/* Says which volumes the VM has, as far as that can be told soon. */
void command_put_volumes(struct command *command, const Fly__V1__Vm *vm);
/* Where a browser on this machine finds the VM by its name, borrowed; NULL: nowhere. */
const char *command_place(const struct command *command, const Fly__V1__Vm *vm);
/* Prints the VM of a reply in the form that was asked for; a reply without one is an error. */
int command_show_vm(const struct command *command, const Fly__V1__Vm *vm);
/* Prints a line of a VM's log: on a terminal nothing in it is obeyed. */
void command_put_log_line(FILE *out, const char *line, size_t size);
/* The number in a text of digits alone, at most so many (up to 9); 0: it is none. */
uint32_t command_number(const char *text, size_t digits);
/* fly_text_plain of an argument, where it stands. */
const char *command_plain(const char *value);
/* The code of a --region, in upper-case, into out[max]; usage error when it cannot be one. White
 * space, line ends and quotes around it do not count. */
void command_region(const char *value, char *out, size_t max);
/* The same of a --region with several: "SIN,NRT,ANY". */
enum { COMMAND_REGIONS_SIZE = REGION_LIST_MAX * REGION_WORD_SIZE };
void command_region_list(const char *value, char out[static COMMAND_REGIONS_SIZE]);
/* The VM that a word of the command line means, by id, beginning of an id or name, as an edge takes
 * it. Ends the process when it means none, or several. */
const char *command_vm_word(struct command *command, int index, char out[static VMID_TEXT_SIZE]);

/* A whole subcommand about the VM that is its word. */
struct command_about {
    const char *name;
    const char *doc;
    Fly__V1__VmWant want; /* NONE: only asks how it is */
    /* Shows the VM, and says the exit code; NULL: command_show_vm. */
    int (*show)(const struct command *command, const Fly__V1__Vm *vm);
    /* For the copies of an app, of which `command` has the ids; NULL: it takes one VM. */
    int (*copies)(struct command *command);
};
int command_about_vm(int argc, char **argv, const struct command_about *about);

/* Runs this very program once more, with the same edge and token. Its output goes to `output`, and
 * then it has no input; -1: both are ours. -1: it cannot be run. */
pid_t command_again(const struct command *command, const char *const *argv, int output);

/* Opens it with xdg-open; the exit code. */
int command_open_url(const struct command *command, char *url);

/* An edge that is older than the call says so in a programmer's words: here are better ones. */
void command_explain_old(const struct command *command, struct failure *failure);
/* Shows the failure of a call about a VM. `doubtful`: as of command_call. */
int command_fail_vm(struct command *command, struct failure *failure, bool doubtful);

/* One subcommand: argv[0] is its name. Returns the exit code. */
typedef int command_main(int argc, char **argv);

command_main command_regions;
command_main command_region_change;
command_main command_quota;
command_main command_machines;
command_main command_launch;
command_main command_deploy;
command_main command_apps;
command_main command_ps;
command_main command_releases;
command_main command_rollback;
command_main command_scale;
command_main command_secrets;
command_main command_run;
command_main command_place_vm;
command_main command_why;
command_main command_list;
command_main command_status;
command_main command_destroy;
command_main command_cancel;
command_main command_logs;
command_main command_exec;
command_main command_stats;
command_main command_images;
command_main command_volume;
command_main command_stop;
command_main command_start;
command_main command_restart;
command_main command_open;
command_main command_watch;
command_main command_top;
command_main command_members;
command_main command_members_forget;
command_main command_dash;
command_main command_replicas;
command_main command_slice;
command_main command_join_token;
command_main command_token;
command_main command_invite;
command_main command_login;
command_main command_context;
command_main command_history;
command_main command_doctor;
command_main command_trace;
command_main command_cordon;
command_main command_uncordon;
command_main command_drain;
command_main command_rpc;
command_main command_version;

/* A table of subcommands: finds argv[1] and runs it; --help lists them, `help NAME` is NAME's. */
struct command_entry {
    const char *name;
    command_main *run;   /* NULL: a heading */
    const char *help;    /* NULL: another name of one that is listed */
    const char *example; /* what follows its name; NULL: nothing */
};
int command_dispatch(const char *name, const char *doc, const struct command_entry *entries,
                     size_t count, int argc, char **argv);

#endif
