/*
 * The replication protocol of one group, for the model checker spin. DESIGN.md says which code each
 * step stands for, and what is left out. Start reading at the end, where the steps are listed.
 *
 * Any enabled step may come next, so a message that is lost or late is a step that is taken never
 * or later. These constants are set with -D:
 *
 *   N        nodes               ELECTIONS  how many campaigns there are, at most N
 *   W        the write quorum    WRITES     how many writes clients send, at most N
 *   KEYS     keys                LOSSES     how often a disk is lost, at most 2
 *   MISTAKE  the rule to break, or none
 */

/* The witness is an assertion that the correct model must fail. mistakes.ts has the others. */
mtype = {
  none, witness, c_minus_1, arrival_order, ack_unsynced, no_fence, r_minus_1, blank_votes,
  most_advanced, merge_all, fetch_unbound, again_unled, again_overtaken, again_c_minus_1,
  follow_merges, follow_unfenced, follow_unbound, no_notes, notes_unfenced, stale_records,
  notes_ignored, notes_uncopied, blank_needs_r, vote_unfenced, blank_unrecorded, notes_uninherited
};
#define MADE(mistake) (MISTAKE == mistake)

#define C (W + 1)                   /* the nodes that hold an acknowledged write */
#define R (N - W - MADE(r_minus_1)) /* the votes that an election needs */

/* What a candidate knows about one node. */
typedef Vote {
  unsigned replied : 1;
  unsigned sawLater : 1; /* it had voted since the epoch that the candidate led */
  unsigned synced : 3;
  unsigned incarnation : 2
};

typedef Node {
  /* On disk. */
  unsigned promised : 3 = 1; /* it rejects all lower epochs */
  unsigned synced : 3 = 1;   /* the epoch whose leader its data comes from, or 0 if it is empty */
  unsigned incarnation : 2;  /* 0 at first, and k after it has suffered the k-th loss of a run */
  byte records;              /* the set of new incarnations that it has recorded */
  byte data[KEYS];           /* the version of each key, or 0 */
  /* In a candidate's memory. */
  byte heardOf;              /* the records in all the votes that it has received */
  Vote votes[N];
  /* In a leader's memory, for each new incarnation. */
  byte recordedBy[LOSSES + 1]; /* a set of nodes */
  byte foundEmpty[LOSSES + 1]  /* the set of incarnations that replied that they are empty */
};

typedef Write {
  unsigned epoch : 3;
  unsigned key : 2;
  unsigned acknowledged : 1;
  unsigned discarded : 1; /* the leader of a settled later epoch lacks it */
  byte holders /* the set of nodes that the leader knows to have it */
};

Node node[N];
Write write[WRITES];
/* The node that campaigned in each epoch, or N if none has. At first, node 0 leads epoch 1. */
byte owner[7] = { N, 0, N, N, N, N, N };
byte victim[LOSSES + 1]; /* the node of each new incarnation */
byte writes, losses;     /* how many there have been */
byte settled = 1;        /* the latest epoch to which C nodes have been synced */
byte highest;            /* the highest node that has taken a step */
/* Temporaries, which are not part of the state. */
hidden byte i, k, count, valid, newest, best, unheard, sawLater, again, fetched, replied;

/* There is one process for each pair of a node and an argument, such as another node or a key. */
#define ME (_pid % N)
#define ARGUMENT (_pid / N)
#define EACH(i, limit) for (i : 0 .. limit - 1)
#define BIT(i) (1 << (i))
#define ADD(set, i) set = set | BIT(i)
#define MAX(x, y) ((x) > (y) -> (x) : (y))
#define VERSION(w) (write[w].epoch * WRITES + w)
#define HAS(n, w) (node[n].data[write[w].key] >= VERSION(w)) /* or a newer write to its key */
#define EMPTY(n) (node[n].synced == 0)
#define LED(n) (owner[node[n].synced] == n)
#define LEADS(n) (LED(n) && ACCEPTS(n, node[n].synced))
#define CAMPAIGNS(n) (owner[node[n].promised] == n && node[n].synced < node[n].promised)
#define ACCEPTS(n, epoch) (epoch >= node[n].promised || MADE(no_fence))

/* The guarantee, which is checked after every step. */
inline check() {
  EACH(k, writes) {
    count = 0;
    EACH(i, N) {
      /* Each later leader has every acknowledged write, and so has each of its followers. */
      assert(!write[k].acknowledged || node[i].synced <= write[k].epoch || HAS(i, k));
      count = count + (node[i].synced >= write[k].epoch && HAS(i, k));
      /* Clients may rely on the absence of a discarded write, so it never returns. */
      assert(!write[k].discarded || node[i].synced < settled ||
             node[i].data[write[k].key] != VERSION(k))
    }
    /* Nor has an earlier leader erased it everywhere. */
    assert(!write[k].acknowledged || count > 0)
  }
  /* This must fail: a node loses its disk, leads later, and acknowledges a second write. */
  assert(!(MADE(witness) && write[0].acknowledged && write[1].acknowledged &&
           write[0].epoch == 1 && write[1].epoch > 1 &&
           node[owner[write[1].epoch]].incarnation > 0 && LEADS(owner[write[1].epoch])));
  highest = MAX(highest, ME)
}

/* A leader serves clients once C nodes are synced to it. What it lacks then is discarded. */
inline settle(leader) {
  count = 0;
  EACH(i, N) { count = count + (node[i].synced == node[leader].synced) }
  if
  :: count >= C && node[leader].synced > settled ->
    settled = node[leader].synced;
    EACH(k, writes) {
      write[k].discarded = write[k].discarded || (write[k].epoch < settled && !HAS(leader, k))
    }
  :: else
  fi
}

inline countBits(set) {
  count = 0;
  EACH(i, N) { count = count + (set >> i & 1) }
}

/* A node that enters an epoch ends its campaign or leadership. */
inline enter(n, epoch) {
  node[n].promised = epoch;
  node[n].heardOf = 0;
  EACH(i, N) {
    node[n].votes[i].replied = false; node[n].votes[i].sawLater = false;
    node[n].votes[i].synced = 0; node[n].votes[i].incarnation = 0
  }
  EACH(i, LOSSES + 1) { node[n].recordedBy[i] = 0; node[n].foundEmpty[i] = 0 }
}

inline see(n, epoch) {
  if :: epoch > node[n].promised -> enter(n, epoch) :: else fi
}

/* ---- Writes ---- */

/* The leader counts a holder. Each write commits by itself, whatever came before it. */
inline confirm(n, w) {
  k = owner[write[w].epoch];
  if
  :: LEADS(k) && node[k].synced == write[w].epoch && !write[w].acknowledged ->
    ADD(write[w].holders, n);
    countBits(write[w].holders);
    if
    :: count >= C - MADE(c_minus_1) ->
      printf("w%d is acknowledged\n", w);
      write[w].acknowledged = true; write[w].holders = 0
    :: else
    fi
  :: else
  fi
}

/* Keys are interchangeable, so the first write goes to key 0. */
inline propose(leader, target) {
  LEADS(leader) && writes < WRITES && target < KEYS && target <= writes ->
  printf("%d proposes w%d for key %d\n", leader, writes, target);
  write[writes].epoch = node[leader].synced; write[writes].key = target;
  write[writes].discarded = node[leader].synced < settled;
  node[leader].data[target] = VERSION(writes);
  confirm(leader, writes);
  writes++
}

/* A follower stores any write of its epoch, in any order, even after the leader is gone. */
inline store(n, w) {
  w < writes && ACCEPTS(n, write[w].epoch) && !LED(n) &&
  (write[w].epoch == node[n].synced || (MADE(ack_unsynced) && !EMPTY(n))) ->
  printf("%d stores w%d\n", n, w);
  if :: !HAS(n, w) || MADE(arrival_order) -> node[n].data[write[w].key] = VERSION(w) :: else fi;
  confirm(n, w)
}

/* ---- Elections ---- */

inline grantVote(voter, candidate, epoch) {
  if
  :: epoch > node[voter].promised ->
    sawLater = LED(candidate) && node[voter].promised > node[candidate].synced;
    enter(voter, epoch);
    node[candidate].votes[voter].sawLater = sawLater
  :: else
  fi;
  node[candidate].votes[voter].replied = true;
  node[candidate].votes[voter].synced = node[voter].synced;
  node[candidate].votes[voter].incarnation = node[voter].incarnation;
  node[candidate].heardOf = node[candidate].heardOf | node[voter].records
}

/* No two campaigns share an epoch, but a later one may have a lower epoch. */
inline campaign(n, epoch) {
  epoch <= ELECTIONS + 1 && epoch > node[n].promised && owner[epoch] == N ->
  printf("%d campaigns in epoch %d\n", n, epoch);
  owner[epoch] = n;
  grantVote(n, n, epoch)
}

#define VOTE(n) node[n].votes[i]

inline vote(voter, candidate) {
  voter != candidate && CAMPAIGNS(candidate) &&
  (node[candidate].promised >= node[voter].promised || MADE(vote_unfenced)) ->
  printf("%d votes for %d\n", voter, candidate);
  if
  :: EMPTY(candidate) && !EMPTY(voter) && !MADE(blank_unrecorded) ->
    ADD(node[voter].records, node[candidate].incarnation)
  :: else
  fi;
  /* A new record may mean that an earlier voter has forgotten its vote, so it must vote again. */
  unheard = node[voter].records & ~node[candidate].heardOf;
  EACH(i, N) {
    if
    :: i != candidate && (unheard & ~BIT(VOTE(candidate).incarnation)) && !MADE(notes_ignored) ->
      VOTE(candidate).replied = false
    :: else
    fi
  }
  grantVote(voter, candidate, node[candidate].promised)
}

#define COUNTS(vote) (vote.replied && (vote.synced > 0 || MADE(blank_votes)))
#define IS_SOURCE(n) (COUNTS(VOTE(n)) && (VOTE(n).synced == newest || MADE(merge_all)))
/* A source sends its entries only while it is still bound by its vote. */
#define SENDS(n) \
  (node[i].promised == node[n].promised && node[i].incarnation == VOTE(n).incarnation)

inline merge(n) {
  if
  :: MADE(most_advanced) ->
    /* Raft's rule: the source with the newest write has everything. */
    best = 0; count = n;
    EACH(i, N) {
      EACH(k, KEYS) {
        if :: IS_SOURCE(n) && node[i].data[k] > best -> best = node[i].data[k]; count = i :: else fi
      }
    }
    EACH(k, KEYS) { node[n].data[k] = (best > 0 -> node[count].data[k] : 0) }
  :: else ->
    EACH(k, KEYS) {
      best = 0;
      EACH(i, N) { best = (IS_SOURCE(n) -> MAX(best, node[i].data[k]) : best) }
      node[n].data[k] = best
    }
  fi
}

inline lead(n) {
  printf("%d leads epoch %d\n", n, node[n].promised);
  node[n].synced = node[n].promised;
  if :: !MADE(notes_uninherited) -> node[n].records = node[n].heardOf :: else fi;
  enter(n, node[n].promised);
  settle(n)
}

inline countVotes(n) {
  CAMPAIGNS(n) ->
  count = 0; valid = 0; newest = 0; fetched = true;
  again = LED(n) || (MADE(again_unled) && !EMPTY(n));
  EACH(i, N) {
    count = count + VOTE(n).replied;
    if
    :: COUNTS(VOTE(n)) ->
      valid++; newest = MAX(newest, VOTE(n).synced);
      again = again && (!VOTE(n).sawLater || MADE(again_overtaken))
    :: else
    fi
  }
  EACH(i, N) { fetched = fetched && (!IS_SOURCE(n) || SENDS(n) || MADE(fetch_unbound)) }
  if
  /* The last leader keeps its state if no other can have had a write acknowledged since. */
  :: again && (valid >= C - MADE(again_c_minus_1) || valid >= R) -> lead(n)
  /* An empty candidate admits itself, so it also needs C records, or a reply from every node. */
  :: !again && valid >= R && fetched &&
     (COUNTS(node[n].votes[n]) || valid >= C || count == N || MADE(blank_needs_r)) ->
    merge(n); lead(n)
  :: else
  fi
}

/* ---- Lost disks, and catching up ---- */

inline loseDisk(n) {
  !EMPTY(n) && losses < LOSSES ->
  count = 0;
  EACH(i, N) { count = count + EMPTY(i) }
  if
  :: count < W ->
    printf("%d loses its disk\n", n);
    losses++; victim[losses] = n;
    enter(n, 0);
    node[n].synced = 0; node[n].records = 0; node[n].incarnation = losses;
    EACH(k, KEYS) { node[n].data[k] = 0 }
  :: else
  fi
}

#define MET(leader, n) node[leader].recordedBy[node[n].incarnation]

/* A leader meets an empty node. It forgets that node's replies, and records its incarnation. */
inline meet(n, leader) {
  LEADS(leader) && EMPTY(n) && ACCEPTS(n, node[leader].synced) && !MET(leader, n) ->
  printf("%d meets the empty node %d\n", leader, n);
  k = node[n].incarnation;
  EACH(i, LOSSES + 1) { node[leader].recordedBy[i] = node[leader].recordedBy[i] & ~BIT(n) }
  ADD(node[leader].records, k); ADD(node[leader].recordedBy[k], leader);
  ADD(node[leader].foundEmpty[k], k)
}

inline record(n, leader, new) {
  new <= LOSSES && LEADS(leader) && node[leader].recordedBy[new] &&
  (ACCEPTS(n, node[leader].synced) || MADE(notes_unfenced)) && (!EMPTY(n) || MET(leader, n)) ->
  printf("%d is asked by %d to record incarnation %d\n", n, leader, new);
  if
  :: EMPTY(n) -> ADD(node[leader].foundEmpty[new], node[n].incarnation)
  :: else ->
    see(n, node[leader].synced);
    ADD(node[n].records, new); ADD(node[leader].recordedBy[new], n)
  fi
}

/* All who recorded incarnation k have also recorded i, and so have replied since i's loss. */
#define ASKED_SINCE(leader) \
  (!(node[leader].recordedBy[k] & ~node[leader].recordedBy[i]) || MADE(stale_records))

/* A node replaces its state with the leader's. An empty one must be admitted first. */
inline follow(n, leader) {
  LEADS(leader) && node[n].synced != node[leader].synced &&
  (ACCEPTS(n, node[leader].synced) || MADE(follow_unfenced)) ->
  k = node[n].incarnation;
  countBits(node[leader].recordedBy[k]);
  replied = node[leader].recordedBy[k];
  EACH(i, LOSSES + 1) {
    if
    :: node[leader].foundEmpty[k] & BIT(i) && ASKED_SINCE(leader) -> ADD(replied, victim[i])
    :: else
    fi
  }
  if
  :: !EMPTY(n) || count >= C || replied == BIT(N) - 1 || MADE(no_notes) ->
    printf("%d follows %d\n", n, leader);
    if :: !MADE(follow_unbound) -> see(n, node[leader].synced) :: else fi;
    node[n].synced = node[leader].synced;
    node[n].records = node[n].records | (MADE(notes_uncopied) -> 0 : node[leader].records);
    EACH(k, KEYS) {
      node[n].data[k] = MAX(node[leader].data[k], (MADE(follow_merges) -> node[n].data[k] : 0))
    }
    settle(leader)
  :: else
  fi
}

/* ---- The steps ---- */

#ifdef RUN
/* Plays one given run, and stops at a step that is not enabled. */
init { RUN }
#else
/* Followers are interchangeable until their first step, so they take it in order. */
active [N * N] proctype Steps() provided (ME <= highest + 1) {
end: do
  :: d_step { propose(ME, ARGUMENT); check() }
  :: d_step { store(ME, ARGUMENT); check() }
  :: d_step { campaign(ME, ARGUMENT + 2); check() }
  :: d_step { vote(ME, ARGUMENT); check() }
  :: d_step { meet(ME, ARGUMENT); check() }
  :: d_step { record(ME, ARGUMENT, 1); check() }
  :: d_step { record(ME, ARGUMENT, 2); check() }
  :: d_step { follow(ME, ARGUMENT); check() }
  od
}

active [N] proctype StepsWithoutArgument() provided (ME <= highest + 1) {
end: do
  :: d_step { countVotes(ME); check() }
  :: d_step { loseDisk(ME); check() }
  od
}
#endif
