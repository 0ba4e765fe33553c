/* packet_meta - what a member says of itself, as it stands in a claim. */
#include <string.h>

#include "gossip/packet.h"

enum {
    META_TLS = 1 << 0,
    META_SERVING = 1 << 1,
    META_VERSION_READY = 1 << 2,
    META_ROLES_SHIFT = 4,
    META_HTTPS = 1 << 0, /* of the extension's bits */
    META_RUNS = 1 << 1,
    META_SHARES = 1 << 2,
    META_DISK_FAILED = 1 << 3,
    META_DISK_FULL = 1 << 4,
    META_CLOCK_JUMP_SHIFT = 5,
    META_CLOCK_JUMP_MASK = 3,
    META_UNCONFINED = 1 << 7,
    META_EXTENSION_SIZE = 3,
    META_MAY_SIT = 1 << 0, /* of the bits about seats */
    META_LOGS_TOGETHER = 1 << 1,
    META_SYNC_SHIFT = 2,
    META_SEAT_SIZE = 5,
    META_MEMBER_FAILS = 1 << 0, /* of the bits behind the seat */
    META_HANDS_OVER = 1 << 1,
    META_LOG_AT_HOME = 1 << 2,
    META_MEMBER_LEARNS = 1 << 3,
    META_SUSPENDS = 1 << 4,
    META_ETCD_TOO_OLD = 1 << 5,
    META_HOLDS_LEASE = 1 << 6,
    META_SERVES_ROUTES = 1 << 7, /* counts without a seat, too */
    META_KEYS_SIZE = 9,
};

static bool text_ok(const char *text, size_t max)
{
    size_t size = strnlen(text, max);

    for (size_t i = 0; i < size; i++) {
        if (text[i] < ' ' || text[i] > '~') {
            return false;
        }
    }
    return size < max;
}

bool packet_meta_ok(const struct gossip_meta *meta)
{
    return meta->address.port != 0 && meta->slice_count <= GOSSIP_SLICES_MAX &&
           text_ok(meta->region, sizeof meta->region) && text_ok(meta->note, sizeof meta->note);
}

static bool has_env_key(const struct gossip_meta *m)
{
    static const uint8_t none[GOSSIP_ENV_KEY_SIZE];

    return memcmp(m->env_key, none, sizeof none) != 0;
}

static bool has_seat(const struct gossip_meta *m)
{
    return m->may_sit || m->logs_together || m->seat != 0;
}

/* The tail is what follows the keys. */
static bool has_tail(const struct gossip_meta *m)
{
    return m->store_choice != 0 || m->runtime_obstacle != 0 || m->note_kind != 0 ||
           m->database_guard != 0 || m->store_flags != 0 || m->store_era != 0 || m->etcd_flags != 0;
}

static void put_tail(struct fly_writer *w, const struct gossip_meta *m)
{
    const bool has_era = m->store_era != 0 || m->etcd_flags != 0;
    const bool has_flags = m->store_flags != 0 || has_era;
    const bool has_guard = m->database_guard != 0 || has_flags;
    const bool has_kind = m->note_kind != 0 || has_guard;
    const bool has_obstacle = m->runtime_obstacle != 0 || has_kind;

    if (has_tail(m)) {
        fly_put_u16(w, m->store_choice);
    }
    if (has_obstacle) {
        fly_put_u8(w, m->runtime_obstacle);
    }
    if (has_kind) {
        fly_put_u8(w, m->note_kind);
    }
    if (has_guard) {
        fly_put_u8(w, m->database_guard);
    }
    if (has_flags) {
        fly_put_u8(w, m->store_flags);
    }
    if (has_era) {
        fly_put_u8(w, m->store_era);
        fly_put_u16(w, m->store_mark);
    }
    if (m->etcd_flags != 0) {
        fly_put_u8(w, m->etcd_flags);
    }
}

/* Behind the note stands what came with newer versions: each reader leaves alone what is behind all
 * that it knows, so whatever is told has all before it. */
void packet_meta_put(struct fly_writer *w, const struct gossip_meta *m)
{
    const bool has_keys = m->keys.trust != 0 || has_tail(m);
    const bool is_long = has_seat(m) || has_keys || m->serves_routes;

    fly_put_bytes(w, m->address.ip, sizeof m->address.ip);
    fly_put_u16(w, m->address.port);
    fly_put_u16(w, m->rpc_port);
    fly_put_u16(w, m->pub_port);
    fly_put_u8(w, (uint8_t)((m->tls ? META_TLS : 0) | (m->serving ? META_SERVING : 0) |
                            (m->version_ready ? META_VERSION_READY : 0) |
                            (m->roles & NODE_ROLE_ALL) << META_ROLES_SHIFT));
    fly_put_string8(w, m->region);
    fly_put_u32(w, m->software);
    fly_put_u8(w, m->slice_count);
    for (unsigned i = 0; i < m->slice_count; i++) {
        fly_put_u32(w, m->slices[i].tag);
        fly_put_u64(w, m->slices[i].epoch);
    }
    fly_put_string8(w, m->note);
    const int faults = (m->disk_failed ? META_DISK_FAILED : 0) |
                       (m->disk_full ? META_DISK_FULL : 0) | (m->unconfined ? META_UNCONFINED : 0) |
                       (m->clock_jump & META_CLOCK_JUMP_MASK) << META_CLOCK_JUMP_SHIFT;
    if (m->http_port != 0 || m->runs || m->nng_port != 0 || m->shares || faults != 0 || is_long) {
        fly_put_u16(w, m->http_port);
        fly_put_u8(w,
                   (uint8_t)((m->https && m->http_port != 0 ? META_HTTPS : 0) |
                             (m->runs ? META_RUNS : 0) | (m->shares ? META_SHARES : 0) | faults));
    }
    if (m->nng_port != 0 || (m->runs && has_env_key(m)) || is_long) {
        fly_put_u16(w, m->nng_port);
    }
    if ((m->runs && has_env_key(m)) || is_long) {
        fly_put_bytes(w, m->env_key, sizeof m->env_key);
    }
    if ((m->runs && has_env_key(m) && m->names_port != 0) || is_long) {
        fly_put_u16(w, m->names_port);
    }
    if (is_long) {
        fly_put_u8(w, (uint8_t)((m->may_sit ? META_MAY_SIT : 0) |
                                (m->logs_together ? META_LOGS_TOGETHER : 0) |
                                m->sync_ms / GOSSIP_SYNC_STEP_MS << META_SYNC_SHIFT));
        fly_put_u32(w, m->seat);
    }
    const int passing =
        (m->member_fails ? META_MEMBER_FAILS : 0) | (m->hands_over ? META_HANDS_OVER : 0) |
        (m->log_at_home ? META_LOG_AT_HOME : 0) | (m->member_learns ? META_MEMBER_LEARNS : 0) |
        (m->suspends ? META_SUSPENDS : 0) | (m->etcd_too_old ? META_ETCD_TOO_OLD : 0) |
        (m->holds_lease ? META_HOLDS_LEASE : 0);
    if (has_keys || m->serves_routes || (has_seat(m) && passing != 0)) {
        fly_put_u8(w, (uint8_t)((has_seat(m) ? passing : 0) |
                                (m->serves_routes ? META_SERVES_ROUTES : 0)));
    }
    if (has_keys) {
        fly_put_u32(w, m->keys.trust);
        fly_put_u32(w, m->keys.secrets);
        fly_put_u8(w, m->keys.held);
    }
    put_tail(w, m);
}

bool packet_meta_same(const struct gossip_meta *a, const struct gossip_meta *b)
{
    uint8_t bytes_a[PACKET_CLAIM_MAX];
    uint8_t bytes_b[PACKET_CLAIM_MAX];
    struct fly_writer wa = fly_writer_over(bytes_a, sizeof bytes_a);
    struct fly_writer wb = fly_writer_over(bytes_b, sizeof bytes_b);

    packet_meta_put(&wa, a);
    packet_meta_put(&wb, b);
    return wa.size == wb.size && memcmp(bytes_a, bytes_b, wa.size) == 0;
}

static void get_tail(struct fly_reader *r, struct gossip_meta *m)
{
    m->store_choice = fly_reader_left(r) >= 2 ? fly_get_u16(r) : 0;
    m->runtime_obstacle = fly_reader_left(r) >= 1 ? fly_get_u8(r) : 0;
    m->note_kind = fly_reader_left(r) >= 1 ? fly_get_u8(r) : 0;
    m->database_guard = fly_reader_left(r) >= 1 ? fly_get_u8(r) : 0;
    m->store_flags = fly_reader_left(r) >= 1 ? fly_get_u8(r) : 0;
    m->store_era = fly_reader_left(r) >= 1 ? fly_get_u8(r) : 0;
    m->store_mark = fly_reader_left(r) >= 2 ? fly_get_u16(r) : 0;
    m->etcd_flags = fly_reader_left(r) >= 1 ? fly_get_u8(r) : 0;
}

bool packet_meta_get(struct fly_reader *r, struct gossip_meta *m)
{
    fly_get_copy(r, m->address.ip, sizeof m->address.ip);
    m->address.port = fly_get_u16(r);
    m->rpc_port = fly_get_u16(r);
    m->pub_port = fly_get_u16(r);
    uint8_t bits = fly_get_u8(r);
    m->tls = (bits & META_TLS) != 0;
    m->serving = (bits & META_SERVING) != 0;
    m->version_ready = (bits & META_VERSION_READY) != 0;
    m->roles = (uint32_t)bits >> META_ROLES_SHIFT;
    fly_get_string8(r, m->region, sizeof m->region);
    m->software = fly_get_u32(r);
    m->slice_count = fly_get_u8(r);
    if (r->failed || m->slice_count > GOSSIP_SLICES_MAX) {
        return false;
    }
    for (unsigned i = 0; i < m->slice_count; i++) {
        m->slices[i].tag = fly_get_u32(r);
        m->slices[i].epoch = fly_get_u64(r);
    }
    fly_get_string8(r, m->note, sizeof m->note);
    if (r->failed || fly_reader_left(r) > PACKET_CLAIM_EXTENSION_MAX) {
        return false;
    }
    if (fly_reader_left(r) >= META_EXTENSION_SIZE) {
        m->http_port = fly_get_u16(r);
        bits = fly_get_u8(r);
        m->https = m->http_port != 0 && (bits & META_HTTPS) != 0;
        m->runs = (bits & META_RUNS) != 0;
        m->shares = (bits & META_SHARES) != 0;
        m->disk_failed = (bits & META_DISK_FAILED) != 0;
        m->disk_full = (bits & META_DISK_FULL) != 0;
        m->unconfined = (bits & META_UNCONFINED) != 0;
        m->clock_jump = bits >> META_CLOCK_JUMP_SHIFT & META_CLOCK_JUMP_MASK;
        m->nng_port = fly_reader_left(r) >= 2 ? fly_get_u16(r) : 0; /* the rest is newer */
    }
    if (fly_reader_left(r) >= sizeof m->env_key) {
        fly_get_copy(r, m->env_key, sizeof m->env_key);
        m->names_port = fly_reader_left(r) >= 2 ? fly_get_u16(r) : 0;
    }
    if (fly_reader_left(r) >= META_SEAT_SIZE) {
        bits = fly_get_u8(r);
        m->may_sit = (bits & META_MAY_SIT) != 0;
        m->logs_together = (bits & META_LOGS_TOGETHER) != 0;
        m->sync_ms = (uint16_t)((bits >> META_SYNC_SHIFT) * GOSSIP_SYNC_STEP_MS);
        m->seat = fly_get_u32(r);
        bits = fly_reader_left(r) > 0 ? fly_get_u8(r) : 0;
        m->serves_routes = (bits & META_SERVES_ROUTES) != 0;
        bits = has_seat(m) ? bits : 0;
        m->member_fails = (bits & META_MEMBER_FAILS) != 0;
        m->hands_over = (bits & META_HANDS_OVER) != 0;
        m->log_at_home = (bits & META_LOG_AT_HOME) != 0;
        m->member_learns = (bits & META_MEMBER_LEARNS) != 0;
        m->suspends = (bits & META_SUSPENDS) != 0;
        m->holds_lease = (bits & META_HOLDS_LEASE) != 0;
        m->etcd_too_old = (bits & META_ETCD_TOO_OLD) != 0;
    }
    if (fly_reader_left(r) >= META_KEYS_SIZE) {
        const uint32_t trust = fly_get_u32(r);
        const uint32_t secrets = fly_get_u32(r);
        const uint8_t held = fly_get_u8(r);
        m->keys = trust != 0 ? (struct gossip_keys){trust, secrets, held} : (struct gossip_keys){0};
        get_tail(r, m);
    }
    return packet_meta_ok(m);
}
