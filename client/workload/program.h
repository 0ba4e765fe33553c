/*
 * program - what `flyrpc launch` is to run in its VM: the options about it, and the command behind
 * the -- of the command line.
 */
#ifndef FLY_CLIENT_WORKLOAD_PROGRAM_H
#define FLY_CLIENT_WORKLOAD_PROGRAM_H

#include <stdbool.h>
#include <stdint.h>

#include "client/cli/command.h"
#include "client/lib/launching.h"
#include "client/source/image/image.h"
#include "client/workload/dir.h"
#include "client/workload/variables.h"
#include "client/workload/vm_health.h"
#include "client/workload/vm_links.h"
#include "client/workload/vm_volumes.h"
#include "fly/v1/common.pb-c.h"
#include "proto/base/bytes.h"

/* Keys of the options that only a plain VM has. The others are in client/lib/app_settings.h. */
enum {
    PROGRAM_RESTART = 0x100,
    PROGRAM_TTL,
    PROGRAM_RM,
    PROGRAM_USELESS,
    PROGRAM_DIR,
    PROGRAM_ENV_FILE,
    PROGRAM_IMAGE,
};

struct program {
    bool given;  /* something is to run; else the VM is an allocation */
    bool is_app; /* a deploy handles the VOLUME paths of its image */
    Fly__V1__Workload workload;
    const char *restart;    /* as it was written; NULL: not */
    const char *ttl;        /* likewise */
    const char *disk;       /* likewise */
    const char *arch;       /* of its host; NULL: any. An image brings its own */
    struct dir dir;         /* its folder, if dir.path is not NULL */
    const char *image_from; /* as it was written; NULL: it finds the host's /usr */
    const char *entrypoint; /* in place of the image's; NULL: that */
    struct image_live live; /* what an app's process runs now */
    struct image image;
    Fly__V1__Image image_message; /* workload.image, with its layers */
    Fly__V1__Layer layers[WORKLOAD_LAYERS_MAX];
    Fly__V1__Layer *layer_list[WORKLOAD_LAYERS_MAX];
    uint32_t port_else; /* where an image listens that does not say */
    struct variables variables;
    struct vm_health health;
    struct vm_links links;
    struct vm_volumes volumes;
};

void program_init(struct program *program);
/* May call command_usage. */
void program_take(struct program *program, int key, const char *value);
/* The packed description, for good, of that and of what stands behind --; empty: an allocation.
 * Reads the image and packs the folder too. Calls command_usage if a host would refuse any of it.
 */
struct fly_bytes program_pack(struct program *program, struct command *command);
/* `workload` with the variables as they are now, packed anew over what was packed before. */
struct fly_bytes program_bytes(struct program *program);
/* Its part about the image: fills `workload`, all but the folder. Ends the process without one. */
void program_take_image(struct program *program, struct command *command);
/* Returns the message for program->image, which lives in the program. */
Fly__V1__Image *program_describe_image(struct program *program);
/* launching_run; what the host lacks of the program is sent there, and the launch goes on with its
 * key. */
void program_launch(struct program *program, struct command *command, struct launching_spec *spec,
                    struct launching_result *result);

/* Folder and layers, as far as they are here and the host of the slice lacks them. */
enum fly_status program_send(struct program *program, struct command *command, uint32_t slice,
                             struct failure *failure);

/* The options, on stderr, for a launch that is to be run again. */
void program_put_options(const struct program *program);
/* The program with its arguments, as a shell takes them, on stdout. */
void program_put_command(const struct program *program);

#endif
