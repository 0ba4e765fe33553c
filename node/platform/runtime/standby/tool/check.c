#include "node/platform/runtime/standby/tool/check.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/platform/runtime/standby/tool/keepers.h"
#include "node/platform/runtime/standby/tool/qmp.h"
#include "node/platform/runtime/standby/tool/snapshot.h"

enum { REQUEST_MAX = 16384 };

static bool is_clean(const struct group *g, const Fly__V1__StandbyRound *round)
{
    struct snapshot_volume volumes[STANDBY_VOLUMES_MAX];
    bool clean = true;

    snapshot_inspect(g, round->id, volumes);
    qmp_disconnect();
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        clean = clean && volumes[i].changed == 0 && volumes[i].size == round->sizes[i];
    }
    return clean;
}

static bool is_unchanged(const struct group *g, const Fly__V1__StandbyOrder *order)
{
    const Fly__V1__StandbyCopy *copy = g->copy;
    const Fly__V1__StandbyRound *round = order->round;

    if (copy->role != ROLE_PRIMARY || copy->epoch != round->epoch || !copy->shared ||
        copy->peer != order->copy->peer || copy->n_volumes != round->n_sizes ||
        access("sealed", F_OK) == 0 || !is_clean(g, round)) {
        return false;
    }
    keepers_sync(g); /* the bitmaps do not know what is still in the page cache */
    return is_clean(g, round);
}

void check_serve(const char *state_dir)
{
    uint8_t request[REQUEST_MAX];
    char name[LAYOUT_NAME_SIZE];
    struct group g;
    ssize_t size = 0;

    while ((size = recv(STDIN_FILENO, request, sizeof request, 0)) > 0) {
        Fly__V1__StandbyOrder *order = fly__v1__standby_order__unpack(NULL, (size_t)size, request);
        if (order == NULL || order->copy == NULL || order->round == NULL) {
            fail("invalid order");
        }
        tool_group_open(&g, state_dir, layout_name("", order->copy->id, name), false);
        const uint8_t answer = is_unchanged(&g, order) ? 1 : 0;
        tool_group_close(&g);
        fly__v1__standby_order__free_unpacked(order, NULL);
        require(send(STDOUT_FILENO, &answer, 1, MSG_NOSIGNAL) == 1, "answer");
    }
    _exit(EXIT_SUCCESS);
}
