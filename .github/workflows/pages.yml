# Publishes the page on GitHub Pages. It does nothing until the source under Settings, Pages is "GitHub Actions".
# The lessons and nodes in the folder `course`, if there is one, become a part of the site.
name: Pages

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency: pages

jobs:
  address:
    runs-on: ubuntu-24.04
    permissions:
      pages: read
    outputs:
      url: ${{ steps.pages.outputs.url }}
    steps:
      - id: pages
        name: Ask for the address of the site
        run: |
          url=
          if [ "$(gh api "repos/$GITHUB_REPOSITORY" --jq .has_pages)" = true ]; then
            url=$(gh api "repos/$GITHUB_REPOSITORY/pages" --jq 'select(.build_type == "workflow") | .html_url')
          fi
          [ -n "$url" ] || echo '::notice::Nothing is published. Under Settings, Pages, set the source to "GitHub Actions".'
          echo "url=$url" >> "$GITHUB_OUTPUT"
        env:
          GH_TOKEN: ${{ github.token }}

  build:
    needs: address
    if: needs.address.outputs.url != ''
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      # A link names the hash of the built-in guest, which depends on the version of the compiler.
      - run: rustup default 1.95.0 && rustup target add wasm32-unknown-unknown
      - name: Install zig, which compiles the interpreter of the workshop
        run: pipx install ziglang==0.17.1 && echo "RAFTBOX_ZIG=python-zig" >> "$GITHUB_ENV"
      - name: Write the site
        run: |
          own=()
          [ ! -d course ] || own=(course)
          cargo run --release --locked -- site target/public "${own[@]}" --url "$URL" --repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
        env:
          URL: ${{ needs.address.outputs.url }}
      - uses: actions/upload-pages-artifact@v4
        with:
          path: target/public

  deploy:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v4
