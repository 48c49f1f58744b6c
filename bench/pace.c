// The client of the works about limits: requests at an even rate, whatever becomes of them, each to a port drawn anew, over kept connections
// of which there are as many as it takes; where its descriptors are used up, a request waits for one.
// Times count from when a request was due, so that a client that falls behind hides nothing.
//   pace [--open N] RATE SECONDS PATH FIELD PORT...
// FIELD is sent as it is; "" for none. {N} in PATH is a number below N, each once before one returns. With --open, so many connections to each
// port are made, and used a few times, before anything counts.
// Prints for each whole second: second N sent N ok N refused N; then: all sent N ok N refused N failed N p50 US p99 US late US served US
// `refused` is 429 and 503, `failed` all else and broken connections; percentiles are those of answers 200, `late` by how much the client was
// behind at most, and `served` the 99th percentile from when a request was really sent: what this client was kept from is not in it.
// Between the two, for each port: port N ok N median US served US, both from when a request was sent.
#define _GNU_SOURCE
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { connections_max = 20000, ports_max = 64, seconds_max = 3600, text_max = 8192, times_max = 1 << 24 };

struct connection {
  int socket, port, number;            // port: its index
  double due, asked;                   // of the request under way; 0: none
  size_t have, whole;                  // bytes of the answer; 0: not known yet
  char text[text_max];                 // its head, and what of the body fits
};

struct second { long sent, ok, refused; };

static struct connection *connections[connections_max];
static int count, count_max = connections_max, idle[ports_max][connections_max], idle_count[ports_max], ports[ports_max], port_count, poll_set;
static struct second seconds[seconds_max];
static float *times, *served;
static unsigned char *served_by;        // the port's index
static long sent, ok, refused, failed;
static double started;
static char request[1024], *path, *field;
static int request_size;
static long drawn;                     // the number in the path

// The next path, where it has a number: steps that have no factor in common with N = 2^k come to every number before one returns.
static void name_next(void) {
  char *place = strchr(path, '{'), *end = place ? strchr(place, '}') : 0;
  if (request_size && !end) return;
  if (end) drawn = (drawn + 1597) % atol(place + 1);
  request_size = end
    ? snprintf(request, sizeof request, "GET %.*s%ld%s HTTP/1.1\r\nHost: localhost\r\n%s%s\r\n", (int)(place - path), path, drawn, end + 1, field,
        *field ? "\r\n" : "")
    : snprintf(request, sizeof request, "GET %s HTTP/1.1\r\nHost: localhost\r\n%s%s\r\n", path, field, *field ? "\r\n" : "");
}

static double now(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec + t.tv_nsec / 1e9;
}

static void dial(struct connection *c) {
  int on = 1;
  struct sockaddr_in where = {.sin_family = AF_INET, .sin_port = htons(ports[c->port]), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
  c->socket = socket(AF_INET, SOCK_STREAM, 0);
  c->have = c->whole = 0;
  if (c->socket < 0 || connect(c->socket, (struct sockaddr *)&where, sizeof where)) {
    close(c->socket);
    c->socket = -1;
    return;
  }
  setsockopt(c->socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  struct epoll_event e = {.events = EPOLLIN, .data.ptr = c};
  epoll_ctl(poll_set, EPOLL_CTL_ADD, c->socket, &e);
}

static void release(struct connection *c) {
  c->due = 0;
  idle[c->port][idle_count[c->port]++] = c->number;
}

static void broken(struct connection *c) {
  close(c->socket);
  c->socket = -1;
  if (c->due) { failed++; release(c); }
}

// 0 where there is no connection for it.
static int ask(int port, double due) {
  struct connection *c;
  if (idle_count[port]) {
    c = connections[idle[port][--idle_count[port]]];
  } else {
    if (count == count_max) return 0;
    c = connections[count] = calloc(1, sizeof *c);
    c->port = port, c->socket = -1, c->number = count++;
  }
  if (c->socket < 0) dial(c);
  c->due = due, c->asked = now();
  sent++;
  int second = (int)(now() - started);
  if (second < seconds_max) seconds[second].sent++;
  name_next();
  if (c->socket < 0 || send(c->socket, request, request_size, MSG_NOSIGNAL) != request_size) broken(c);
  return 1;
}

// What an answer says, once it is whole; 0 while it is not, -1 where it has no length.
static int status_of(struct connection *c) {
  if (c->whole) return c->have < c->whole ? 0 : atoi(c->text + 9);
  c->text[c->have < text_max ? c->have : text_max - 1] = 0;
  char *blank = strstr(c->text, "\r\n\r\n"), *length = strcasestr(c->text, "\r\ncontent-length:");
  if (!blank) return c->have >= text_max - 1 ? -1 : 0;
  if (!length || length > blank) return -1;
  c->whole = (size_t)(blank + 4 - c->text) + atol(length + 17);
  return c->have < c->whole ? 0 : atoi(c->text + 9);
}

static void receive(struct connection *c) {
  static char rest[1 << 18];
  int fits = c->have < text_max - 1;
  ssize_t n = recv(c->socket, fits ? c->text + c->have : rest, fits ? text_max - 1 - c->have : sizeof rest, MSG_DONTWAIT);
  if (n < 0 && errno == EAGAIN) return;
  if (n <= 0) { broken(c); return; }
  c->have += n;
  int status = status_of(c);
  if (!status) return;
  double at = now();
  int second = (int)(at - started), closes = strcasestr(c->text, "\r\nconnection: close") != 0;
  struct second *now_second = &seconds[second < seconds_max ? second : seconds_max - 1];
  if (status == 200) {
    if (ok < times_max) times[ok] = (at - c->due) * 1e6, served[ok] = (at - c->asked) * 1e6, served_by[ok] = c->port;
    ok++, now_second->ok++;
  } else if (status == 429 || status == 503) {
    refused++, now_second->refused++;
  } else {
    failed++;
  }
  c->have = c->whole = 0;
  if (closes || status < 0) { close(c->socket); c->socket = -1; }
  release(c);
}

static int compare(const void *a, const void *b) { return *(float *)a < *(float *)b ? -1 : *(float *)a > *(float *)b; }

static void print_port(int port, long kept) {
  float *own = calloc(kept + 1, sizeof *own);
  long n = 0;
  for (long i = 0; i < kept; i++) if (served_by[i] == port) own[n++] = served[i];
  qsort(own, n, sizeof *own, compare);
  printf("port %d ok %ld median %.0f served %.0f\n", ports[port], n, own[n / 2], own[n * 99 / 100]);
  free(own);
}

static void open_before(int each) {
  started = now();
  for (int round = 0; round < 4; round++) {
    for (int i = 0; i < each * port_count; i++) ask(i % port_count, now());
    struct epoll_event ready;
    while (ok + refused + failed < sent && epoll_wait(poll_set, &ready, 1, 5000) == 1) receive(ready.data.ptr);
  }
  sent = ok = refused = failed = 0;
  memset(seconds, 0, sizeof seconds);
}

int main(int argc, char **argv) {
  int opened = 0;
  if (argc > 2 && !strcmp(argv[1], "--open")) opened = atoi(argv[2]), argv += 2, argc -= 2;
  if (argc < 6) { fprintf(stderr, "pace [--open N] RATE SECONDS PATH FIELD PORT...\n"); return 2; }
  double rate = atof(argv[1]), length = atof(argv[2]), late = 0;
  path = argv[3], field = argv[4];
  for (int i = 5; i < argc && port_count < ports_max; i++) ports[port_count++] = atoi(argv[i]);
  times = malloc(sizeof *times * times_max), served = malloc(sizeof *served * times_max), served_by = malloc(times_max);
  struct rlimit files;
  if (!getrlimit(RLIMIT_NOFILE, &files) && files.rlim_cur < connections_max + 16) count_max = files.rlim_cur - 16;
  poll_set = epoll_create1(0);
  srandom(1);
  drawn = getpid();
  if (opened) open_before(opened);
  started = now();
  for (long next = 0, total = (long)(rate * length); next < total || now() < started + length + 0.5;) {
    double at = now();
    for (int burst = 0; next < total && started + next / rate <= at && burst < 256; next++, burst++) {
      double due = started + next / rate;
      if (at - due > late) late = at - due;
      if (!ask(random() % port_count, due)) break;
    }
    double wait = next < total ? started + next / rate - now() : 0.05;
    struct timespec limit = {.tv_nsec = wait <= 0 ? 0 : wait > 0.05 ? 50000000 : (long)(wait * 1e9)};
    struct epoll_event ready[256];
    int n = epoll_pwait2(poll_set, ready, 256, &limit, 0);
    for (int i = 0; i < n; i++) if (((struct connection *)ready[i].data.ptr)->socket >= 0) receive(ready[i].data.ptr);
  }
  for (int i = 0; i < (int)length; i++) printf("second %d sent %ld ok %ld refused %ld\n", i, seconds[i].sent, seconds[i].ok, seconds[i].refused);
  long kept = ok < times_max ? ok : times_max;
  for (int i = 0; i < port_count; i++) print_port(i, kept);
  qsort(times, kept, sizeof *times, compare);
  qsort(served, kept, sizeof *served, compare);
  printf("all sent %ld ok %ld refused %ld failed %ld p50 %.0f p99 %.0f late %.0f served %.0f\n", sent, ok, refused, failed,
    kept ? times[kept / 2] : 0, kept ? times[kept * 99 / 100] : 0, late * 1e6,
    kept ? served[kept * 99 / 100] : 0);
  return 0;
}
