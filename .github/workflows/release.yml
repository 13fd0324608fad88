# For a version tag: the packages for Linux, Windows, macOS, Python, Node.js and .NET, an image, and the Kubernetes manifests that name it.
# The release is created only if all of them were built. The oldest system that is built on decides where the Linux packages can be
# installed, see packaging/README.md. A package registry gets its packages only if its variable is set, see contributing/releasing.md.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  # The manifests in packaging/ name this image, with the version as its tag.
  IMAGE: ssbroker-activator

jobs:
  names:
    runs-on: ubuntu-22.04
    timeout-minutes: 5
    outputs:
      image: ${{ steps.image.outputs.name }}
    steps:
      - uses: actions/checkout@v4
      - name: The tag is the version
        run: test "$GITHUB_REF_NAME" = "v$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)"
      - id: image
        name: The full name of the image
        run: echo "name=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/$IMAGE:${GITHUB_REF_NAME#v}" >>"$GITHUB_OUTPUT"

  packages:
    needs: names
    strategy:
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-22.04 }
          - { architecture: arm64, runner: ubuntu-22.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - name: Rust
        run: rustup toolchain install stable --profile minimal && rustup default stable
      - name: Tools
        run: sudo apt-get update && sudo DEBIAN_FRONTEND=noninteractive apt-get install -y dpkg-dev rpm krb5-kdc krb5-admin-server krb5-user
      - name: Packages
        run: packaging/build deb rpm tarball wheel npm
      - name: They install, and lead to a handled message
        run: packaging/test/wrapped && sudo packaging/test/run
      - name: Keep one copy of the npm launcher
        if: matrix.architecture != 'amd64'
        run: rm "target/packages/ssbroker-${GITHUB_REF_NAME#v}.tgz"
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.architecture }}
          path: target/packages/ssbroker*

  windows-and-macos:
    needs: names
    uses: ./.github/workflows/systems.yml

  dotnet:
    needs: names
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: The SDK that the gate tests with
        run: .ci/install dotnet
      - name: Package
        run: source .ci/dotnet-env.sh && packaging/build nuget
      - uses: actions/upload-artifact@v4
        with:
          name: packages-dotnet
          path: target/packages/*.nupkg

  images:
    needs: names
    strategy:
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-22.04 }
          - { architecture: arm64, runner: ubuntu-22.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
    env:
      NAME: ${{ needs.names.outputs.image }}-${{ matrix.architecture }}
    steps:
      - uses: actions/checkout@v4
      - name: Build the image
        run: docker build --file packaging/Containerfile --tag "$NAME" .
      - name: It has CA certificates and licences, and handles messages
        run: |
          docker run --rm --entrypoint test "$NAME" -s /etc/ssl/certs/ca-certificates.crt
          docker run --rm --entrypoint test "$NAME" -s /usr/share/doc/ssbroker/licences-of-parts.gz
          docker run --rm --entrypoint ssbroker "$NAME" demo
      - name: Push it
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker push "$NAME"

  publish:
    needs: [names, packages, windows-and-macos, dotnet, images]
    runs-on: ubuntu-22.04
    timeout-minutes: 15
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      NAME: ${{ needs.names.outputs.image }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          pattern: packages-*
          merge-multiple: true
          path: release
      - name: No download is missing
        working-directory: release
        run: |
          version=${GITHUB_REF_NAME#v}
          ls ssbroker_"$version"_{amd64,arm64}.deb ssbroker-"$version"*.{x86_64,aarch64}.rpm \
            ssbroker-"$version"-{linux-x86_64,linux-aarch64,macos-x86_64,macos-arm64}.tar.gz \
            ssbroker-"$version"-windows-{x86_64.zip,arm64.zip,x86_64.msi} \
            ssbroker-*-{manylinux_*_{x86_64,aarch64},macosx_*_{x86_64,arm64},win_{amd64,arm64}}.whl \
            ssbroker-{linux,darwin,win32}-{x64,arm64}-"$version".tgz ssbroker-"$version".tgz \
            SsBroker."$version".nupkg ssbroker.rb ssbroker.ssbroker{,.installer,.locale.en-US}.yaml
      - name: One image name for both architectures
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker buildx imagetools create --tag "$NAME" "$NAME-amd64" "$NAME-arm64"
      - name: Manifests with the full name of the image
        run: |
          for manifest in packaging/*.yaml; do
            sed "s|image: $IMAGE:.*|image: $NAME|" "$manifest" >"release/${manifest##*/}"
          done
      - name: Attach everything, with checksums
        working-directory: release
        run: |
          checksums=$(sha256sum -- *)
          echo "$checksums" >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes ./*

  pypi:
    needs: publish
    if: vars.PUBLISH_PYPI == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: packages-*
          merge-multiple: true
      - run: mkdir dist && mv ./*.whl dist
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          skip-existing: true

  npm:
    needs: publish
    if: vars.PUBLISH_NPM == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment: release
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: packages-*
          merge-multiple: true
      - name: Publish the platforms, and then the launcher that depends on them
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
        run: |
          registry=$(npm config get registry)
          npm config set "${registry#https:}:_authToken" "$NPM_TOKEN"
          version=${GITHUB_REF_NAME#v} tag=latest
          if [[ $version == *-* ]]; then tag=next; fi
          for name in ssbroker-{linux,darwin,win32}-{x64,arm64} ssbroker; do
            # A repeated run skips only the same file, so that the launcher never depends on a stranger's package.
            file=./$name-$version.tgz
            integrity=sha512-$(openssl dgst -sha512 -binary "$file" | base64 --wrap=0)
            [ "$(npm view "$name@$version" dist.integrity 2>/dev/null)" = "$integrity" ] || npm publish "$file" --tag "$tag"
          done

  nuget:
    needs: publish
    if: vars.PUBLISH_NUGET == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment: release
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: packages-*
          merge-multiple: true
      - env:
          NUGET_API_KEY: ${{ secrets.NUGET_API_KEY }}
        run: dotnet nuget push ./*.nupkg --source nuget.org --api-key "$NUGET_API_KEY"

  crates:
    needs: publish
    if: vars.PUBLISH_CRATES == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    environment: release
    steps:
      - uses: actions/checkout@v4
      - name: Rust
        run: rustup toolchain install stable --profile minimal && rustup default stable
      - env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
        run: cargo publish --locked --package ssbroker-kerberos --package ssbroker-emulator --package ssbroker
