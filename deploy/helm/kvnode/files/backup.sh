# One run of the chart's CronJob: prune, save, verify, rename, prune. It may be killed at any point.
# templates/backup.yaml sets the variables. Kubernetes would turn two dollar signs into one.
set -euo pipefail

# The backups of scheduled runs. Those of other releases and of Jobs named by hand don't match.
# Kubernetes appends the minutes since 1970, which differ from a counter or a date such as 20270105.
scheduled="$CRONJOB-(2[1-9]|[3-9][0-9])[0-9]{6}\.kvbackup\.zst"
# Keep this name, so that a run also deletes the drafts that the previous release has left.
drafts="$CRONJOB-0.kvbackup.zst.unverified"
draft="$drafts-$JOB.zst"

list() {
  find . -maxdepth 1 -regextype posix-extended -type f "$@"
}

newest_first() {
  list -regex "\./$scheduled" -printf '%T@ %f\n' | sort -rn | cut -d ' ' -f 2
}

# The newest backup that has keys, which the backups of a group that has lost its data must not push
# out, and any newer one that can't be checked. Exit code 2 means a damaged file.
needed() {
  local file counts
  for file in $(newest_first); do
    if counts=$(kvnode restore --verify "$file" --json); then
      if [[ $counts =~ \"entries\":[1-9] ]]; then echo "$file"; return; fi
    elif (($? != 2)) || [[ ! -r $file ]]; then
      echo "$file"
    fi
  done
}

prune() {
  local file expired spared
  expired=$(newest_first | tail -n "+$((KEEP_LAST + 1))" | xargs -r -I % find % -mmin "+$KEEP_MINUTES")
  if [[ -z $expired ]]; then return; fi
  spared=$(needed)
  for file in $expired; do
    if [[ $spared == *"$file"* ]]; then
      echo "Kept $file, because no newer backup is known to have keys."
    else
      rm "$file"
      echo "Deleted $file."
    fi
  done
}

save() {
  local output
  if output=$(kvnode backup "$draft" --timeout 60s 2>&1); then
    echo "$output"
    return
  fi
  echo "$output" >&2
  if [[ $output =~ "disk is full"|quota ]]; then echo "$IF_FULL" >&2; fi
  return 1
}

run() {
  cd /backups
  # A Job created by hand may overlap a scheduled one, and would delete its draft. Where the volume
  # has no locks, that makes a run fail, but loses no backup.
  exec 9<.
  flock 9 || true
  list \( -name "$drafts-*" -o -regex "\./\.$CRONJOB-[0-9]+\..*\.part" \) -delete
  prune

  trap 'rm -f "$draft"' EXIT
  save
  kvnode restore --verify "$draft"
  # A name given by hand may be used again, even for an empty group, so its earlier file is kept.
  local earlier=numbered
  if [[ $JOB.kvbackup.zst =~ ^$scheduled$ ]]; then earlier=none; fi
  mv --backup="$earlier" --no-target-directory "$draft" "$JOB.kvbackup.zst"
  # The new name must be durable before older backups go. Some volumes cannot sync a directory.
  sync . || true
  prune
}

# A container's first process ignores SIGTERM without a trap, and only `wait` lets a trap interrupt.
trap 'exit 143' TERM
run &
wait $!
