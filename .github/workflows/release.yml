# Publishes a release for each tag such as v1.2.0 that passes the tests on Linux: the files of "make dist", an image and the Umbrel app.
name: release
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  release:
    needs: test
    runs-on: ubuntu-latest
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the version comes from the tag
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - name: name the image in lower case, as registries require
        run: echo "IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"
      - run: make dist
        env:
          HOLDMAIL_IMAGE: ${{ env.IMAGE }}
          HOLDMAIL_RELEASES: ${{ github.server_url }}/${{ github.repository }}/releases/latest/download
      - name: publish the image
        run: |
          packaging/docker/context image
          echo "$GH_TOKEN" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          docker buildx create --use
          docker buildx build --push --platform linux/amd64,linux/arm64,linux/arm/v7,linux/arm/v6 \
            --tag "$IMAGE:$GITHUB_REF_NAME" --tag "$IMAGE:latest" image
      - name: make the Umbrel app, with the digests of its images
        run: |
          packaging/umbrel/package "${GITHUB_REF_NAME#v}" "$RUNNER_TEMP/holdmail"
          tar -czf dist/holdmail-umbrel.tar.gz -C "$RUNNER_TEMP" holdmail
          (cd dist && sha256sum holdmail-umbrel.tar.gz >>SHA256SUMS)
      - name: publish the files
        run: gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --generate-notes
