#include "client/command/domains/domain_probe.h"

#include "client/command/domains/domain_routes.h"
#include "client/command/vm/app_word.h"
#include "client/command/vm/exec_call.h"
#include "fly/v1/edge.rpc.h"
#include "proto/exec/forward.h"

enum { ANSWER_MS = 5000 };

/* The first reply says that the replica has accepted the connection. */
static bool await_connection(void *user, struct rpc_stream *stream, struct failure *failure)
{
    struct rpc_reply reply;

    (void)user;
    if (rpc_stream_next(stream, ANSWER_MS, &reply) == RPC_NEXT_END && reply.status != FLY_OK) {
        failure_from_reply(failure, &reply);
    }
    rpc_reply_fini(&reply);
    rpc_stream_close(stream);
    return true;
}

static void probe_replica(struct command *command, const Fly__V1__Domain *d,
                          const Fly__V1__DomainRoute *route, const Fly__V1__Vm *vm)
{
    Fly__V1__ExecRequest request = FLY__V1__EXEC_REQUEST__INIT;
    Fly__V1__ExecStart start = FLY__V1__EXEC_START__INIT;
    struct failure failure = {0};

    start.vm = vm->id;
    start.port = route->port;
    request.start = &start;
    request.grants = FORWARD_WINDOW;
    exec_call_run(
        &(struct exec_call){.command = command, .first = &request, .attempt = await_connection},
        &failure);
    if (failure.status == FLY_FAILED_PRECONDITION) {
        command_say(command, "warning: %s%s fails until %s/%s listens on port %u (%s)", d->name,
                    route->path, d->app, route->service, route->port, failure.message);
    }
    failure_fini(&failure);
}

void domain_probe_route(struct command *command, const Fly__V1__Domain *d, const char *path)
{
    const Fly__V1__DomainRoute *route = domain_find_route(d, path);
    struct app_view view = {0};
    struct failure failure = {0};

    if (route != NULL && route->port != 0 && route->service[0] != '\0' &&
        app_try_get(command, d->owner, d->app, &view, &failure) == FLY_OK &&
        app_has_release(view.app)) {
        const Fly__V1__Vm *vm = app_word_best_replica(view.status, route->service);
        if (vm != NULL) {
            probe_replica(command, d, route, vm);
        }
    }
    app_view_fini(&view);
    failure_fini(&failure);
}
