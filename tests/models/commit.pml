/* SPDX-License-Identifier: Apache-2.0
 *
 * One atomic transaction over three groups, as in ring/transactions/atomic_commit.cc and
 * ring/consensus/apply/transaction_resolver.cc. scripts/models checks it.
 *
 * Group 0 decides. A group is its committed log, the record that its leader has written after that,
 * and the leader's locks. A failover commits or loses that record, and ends the locks that no record
 * pins. Locks also expire at any time. Orders and answers are delayed for any time, repeated or lost,
 * and the coordinator may stop at any step. Clients write the keys whenever they are not locked.
 *
 * Planted mistakes: DECIDES_UNPREPARED, ABSENT_WHILE_HELD, ANSWERS_UNCOMMITTED, FORGETS_EARLY,
 * INHERITS_NO_LOCKS and ABORTS_ALONE.
 */
#define GROUPS 3

mtype = { none, prepared, decided, committed, aborted, forgotten };
mtype log[GROUPS] = none, tail[GROUPS] = none;
bool held[GROUPS] = true;     /* The participant lives: the locks, and the open intent. */
bool pinned[GROUPS];          /* A prepared intent keeps the keys locked. */
bool overwritten[GROUPS];     /* Another command has used the keys. */
/* What was ever sent, and so may arrive at any time. */
bool told_prepared[GROUPS], told_finished[GROUPS];
bool decide_sent, finish_sent, said_decided, said_absent, acknowledged, refused;

#define LAST(g) (tail[g] != none -> tail[g] : log[g])
#define IS_COMMITTED (log[0] == decided || log[0] == forgotten)
#define ALL(flags) (flags[1] && flags[2])

#ifdef DECIDES_UNPREPARED
#define IS_PREPARED(g) (LAST(g) == prepared)
#else
#define IS_PREPARED(g) (log[g] == prepared)
#endif
#ifdef ABSENT_WHILE_HELD
#define MAY_DECIDE false
#else
#define MAY_DECIDE held[0]
#endif
#ifdef ANSWERS_UNCOMMITTED
#define IS_SETTLED(g) true
#else
#define IS_SETTLED(g) (tail[g] == none)
#endif

inline check() {
  assert(log[1] != committed && log[2] != committed || IS_COMMITTED);
  assert(!IS_COMMITTED || (log[1] == prepared || log[1] == committed) &&
                          (log[2] == prepared || log[2] == committed));
  assert(!acknowledged || IS_COMMITTED);
  assert(!refused || !IS_COMMITTED)
}

active [GROUPS] proctype group() {
  byte g = _pid;
  do
  :: atomic {
       if
       :: tail[g] != none ->
            /* Nothing has come between the transaction's reads and its writes. */
            assert(tail[g] != committed && tail[g] != decided || !overwritten[g]);
            log[g] = tail[g]; tail[g] = none
       :: true ->  /* A failover that loses the record, if there is one. */
            tail[g] = none; held[g] = false;
#ifdef INHERITS_NO_LOCKS
            pinned[g] = false
#else
            pinned[g] = (log[g] == prepared)
#endif
       :: held[g] = false
       /* Its entry follows all that the leader has written. */
       :: !held[g] && !pinned[g] && tail[g] == none && log[g] != committed && log[g] != decided &&
          log[g] != forgotten -> overwritten[g] = true

       :: g != 0 && held[g] -> tail[g] = prepared; held[g] = false; pinned[g] = true
       :: g != 0 && IS_PREPARED(g) -> told_prepared[g] = true
       :: g != 0 && log[g] == prepared && tail[g] == none && (finish_sent || said_decided) ->
            tail[g] = committed; pinned[g] = false
#ifdef ABORTS_ALONE
       :: g != 0 && log[g] == prepared && tail[g] == none -> tail[g] = aborted; pinned[g] = false
#else
       :: g != 0 && log[g] == prepared && tail[g] == none && said_absent ->
            tail[g] = aborted; pinned[g] = false
#endif
       :: g != 0 && IS_COMMITTED && IS_SETTLED(g) && log[g] != prepared -> told_finished[g] = true

       :: g == 0 && held[0] && decide_sent -> tail[0] = decided; held[0] = false
       :: g == 0 && !MAY_DECIDE && IS_SETTLED(0) && log[0] == decided -> said_decided = true
       :: g == 0 && !MAY_DECIDE && IS_SETTLED(0) && log[0] != decided -> said_absent = true
#ifdef FORGETS_EARLY
       :: g == 0 && log[0] == decided && told_finished[1] -> tail[0] = forgotten
#else
       :: g == 0 && log[0] == decided && ALL(told_finished) -> tail[0] = forgotten
#endif
       fi;
       check()
     }
  od
}

active proctype coordinator() {
  if
  :: ALL(told_prepared) -> decide_sent = true;
       atomic { IS_COMMITTED -> acknowledged = true; finish_sent = true }
  :: refused = true
  fi
}
