# `make site` builds this. hooks.py adds the navigation and the generated pages.
site_name: Mneme
docs_dir: ../../docs
site_dir: ../../.build/site
hooks: [hooks.py]

theme:
  name: material
  # Web fonts would be loaded from the internet.
  font: false
  features: [content.code.copy, navigation.indexes, navigation.prune, navigation.tabs, navigation.top]
  palette:
    - { media: "(prefers-color-scheme: light)", scheme: default }
    - { media: "(prefers-color-scheme: dark)", scheme: slate }

extra:
  # The offline plugin loads a script from the internet, unless one here has this name.
  polyfills: [iframe-worker.js]

plugins:
  - search:
      separator: '[\s\-,:=\[\]()"`/]+|\.(?!\d)'
  - offline
  - mkdocstrings:
      handlers:
        python:
          paths: [../../clients/python/src]
          options:
            filters: ["!^_"]
            inherited_members: true
            line_length: 80
            merge_init_into_class: true
            separate_signature: true
            show_if_no_docstring: true
            show_root_toc_entry: false
            show_signature_annotations: true
            show_source: false
            show_labels: false
            group_by_category: false

markdown_extensions:
  - pymdownx.superfences
  # These three read lists, escapes and anchors as GitHub does.
  - mdx_truly_sane_lists
  - pymdownx.escapeall
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } }

validation:
  anchors: warn
  omitted_files: warn
  unrecognized_links: warn
