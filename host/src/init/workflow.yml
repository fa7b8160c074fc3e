name: raftbox
on:
  pull_request:
  schedule:
    - cron: "0 2 * * *"
jobs:
  test:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with: { go-version: "1.26" }
      - uses: OWNER/raftbox/.github/actions/test@VERSION
        with:
          budget: ${{ github.event_name == 'schedule' && '1h' || '5m' }}
          fresh-seeds: ${{ github.event_name == 'schedule' }}
