# frozen_string_literal: true

require 'optparse'

module Installer
  # The gems that the commands of a Dockerfile ask for.
  class Wishes
    # The image has these.
    TOOLS = %w[bundler rubygems-update].freeze #: Array[String]
    IGNORED_OF_GEM = ['-N', '--no-document', '--no-doc', '--no-ri', '--no-rdoc', '--conservative', '--minimal-deps', '-q',
                      '--quiet', '--silent', '-V', '--verbose', '-f', '--force', '--[no-]user-install'].freeze
    IGNORED_OF_BUNDLE = ['-j N', '--jobs N', '-r N', '--retry N', '--path FOLDER', '--binstubs [FOLDER]', '--clean',
                         '--full-index', '--local', '--no-cache', '--no-color', '--prefer-local', '--quiet', '--system',
                         '--verbose'].freeze

    # Those of the last `bundle install`.
    attr_reader :gemfile #: Gemfile?
    # Where `gem install` looks.
    attr_reader :sources #: Array[String]

    #: () -> void
    def initialize
      @named = []
      @settings = {}
      @sources = ENV.fetch('MINICLOUD_GEM_SOURCES').split
      @sources = Gem.default_sources.dup if @sources.empty?
    end

    # `root` has the files of the stage.
    #: (Hash[String, untyped], String) -> void
    def follow(install, root)
      case install['args']
      in ['gem', 'install' | 'i', *args] then gem_install(args)
      in ['gem', 'sources' | 'source', *args] then gem_sources(args)
      in [_, 'config', *args] then config(args.grep_v(/\A(set|--local|--global)\z/))
      in [_, *args] then bundle_install(args - ['install'], install, root)
      end
    rescue OptionParser::ParseError, Gem::Requirement::BadRequirementError => e
      raise Obstacle, "'#{install['args'].join(' ')}' is not supported: #{e.message}"
    end

    # The Gemfile takes precedence, as with `bundle exec`.
    #: () -> Array[Gem::Dependency]
    def dependencies
      listed = gemfile&.dependencies || []
      listed + @named.reject { |it| listed.any? { _1.name == it.name } || gemfile&.locked&.key?(it.name) }
    end

    private

    #: (Array[String]) -> void
    def gem_install(args)
      versions = []
      prerelease = false
      names = parse(args, IGNORED_OF_GEM) do |options|
        options.on('-v', '--version VERSION') { versions.concat(_1.split(',')) }
        options.on('-s', '--source URL') { @sources.unshift(_1) }
        options.on('--clear-sources') { @sources -= Gem.default_sources }
        options.on('--pre', '--prerelease') { prerelease = true }
      end

      names.map { _1.split(':', 2) }.each do |name, version|
        raise Obstacle, "'gem install #{name}' is not supported: unpack it, and use 'path:' in a Gemfile" if name.end_with?('.gem')

        @named << Gem::Dependency.new(name, version&.split(',') || versions).tap { _1.prerelease = prerelease } unless TOOLS.include?(name)
      end
    end

    #: (Array[String]) -> void
    def gem_sources(args)
      parse(args, ['-l', '--list', '-c', '--clear-all', '-u', '--update']) do |options|
        options.on('-a', '--add URL') { @sources << _1 }
        options.on('-r', '--remove URL') { |url| @sources.reject! { _1.chomp('/') == url.chomp('/') } }
      end
    end

    #: (Array[String]) -> void
    def config((name, *values))
      @settings[Bundler::Settings.key_for(name)] = values.join(' ') if name
    end

    #: (Array[String], Hash[String, untyped], String) -> void
    def bundle_install(args, install, root)
      # `--without development test` has several words.
      extra = parse(args, IGNORED_OF_BUNDLE) do |options|
        %w[gemfile with without].each { |name| options.on("--#{name} VALUE") { config([@last = name, _1]) } }
        %w[deployment frozen].each { |name| options.on("--#{name}") { config([name, 'true']) } }
      end
      config([@last, @settings[Bundler::Settings.key_for(@last)], *extra]) if @last

      ENV.update(install['env'].grep_v(->((name, _)) { name.match?(/\A(BUNDLE_|GEM_|HOME\z)/) }).to_h)
      saved = install['settings'].scan(/^(BUNDLE_\S+): +["']?(.*?)["']?\s*$/).to_h
      @gemfile = Gemfile.new(root, install['folder'], install['env'].merge(saved, @settings))
    end

    # Returns the operands.
    #: (Array[String], Array[String]) { (OptionParser) -> void } -> Array[String]
    def parse(args, ignored, &)
      parser = OptionParser.new(&)
      ignored.each { parser.on(*_1) }
      parser.parse(args)
    end
  end
end
