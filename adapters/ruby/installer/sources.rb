# frozen_string_literal: true

module Installer
  # One version of a gem, as the resolver of RubyGems needs it.
  class Candidate < Gem::Resolver::Specification
    # The URLs that may have it.
    attr_reader :urls #: Array[String]
    attr_accessor :checksum #: String?
    attr_writer :required_ruby_version #: Gem::Requirement

    #: (String, Gem::Version | String, Array[Gem::Dependency], Array[String]) -> void
    def initialize(name, version, dependencies, urls)
      super()
      @name = name
      @version = Gem::Version.new(version)
      @platform = Gem::Platform::RUBY
      @dependencies = dependencies.reject { Wishes::TOOLS.include?(_1.name) }
      @urls = urls
    end

    #: () -> true
    def installable_platform? = true
  end

  # The versions that exist of each gem. A version in the lock file is the only one, unless the Gemfile excludes it.
  class Sources < Gem::Resolver::Set
    # The node takes the place of these servers, so only their dependency on Rack remains.
    SERVERS = { 'falcon' => ['rack'], 'passenger' => ['rack'], 'puma' => [], 'thin' => ['rack'],
                'unicorn' => ['rack'] }.freeze #: Hash[String, Array[String]]

    #: (Wishes) -> void
    def initialize(wishes)
      super()
      @wishes = wishes
      @gemfile = wishes.gemfile
      @known = {}
      @lists = {}
    end

    #: (Gem::Resolver::DependencyRequest) -> Array[Candidate]
    def find_all(request)
      (@known[request.name] ||= candidates(request.name)).select { request.match?(_1, locked?(request.name)) }
    end

    private

    #: (String) -> bool
    def locked?(name) = !@gemfile&.locked&.[](name).nil?

    #: (String) -> Array[Candidate]
    def candidates(name)
      local = @gemfile&.local&.[](name)
      return [Candidate.new(name, local.version, local.runtime_dependencies, [])] if local

      wanted = @wishes.dependencies.select { _1.name == name }
      locked(name, wanted) || listed(name, urls_of(wanted.first))
    end

    #: (String, Array[Gem::Dependency]) -> Array[Candidate]?
    def locked(name, wanted)
      all = @gemfile&.locked&.[](name) || []
      found = all.find { _1.platform == Gem::Platform::RUBY } || all.first
      unless found && wanted.all? { _1.requirement.satisfied_by?(found.version) }
        is_listed = @gemfile&.frozen_lock? && wanted.any?(Bundler::Dependency)
        return is_listed ? raise(Obstacle, "the lock file does not match the Gemfile in #{name}: run 'bundle lock'") : nil
      end

      urls = found.source.is_a?(Bundler::Source::Git) ? [] : urls_of(wanted.first, found.source)
      [Candidate.new(name, found.version, found.dependencies, urls).tap { _1.checksum = @gemfile.checksums[_1.full_name] }]
    end

    # A lock file has no passwords, so the Gemfile comes first.
    #: (Gem::Dependency?, ?Bundler::Source?) -> Array[String]
    def urls_of(dependency, locked = nil)
      own = dependency.source if dependency.respond_to?(:source)
      raise Obstacle, Package.of_git(dependency.name) if own.is_a?(Bundler::Source::Git)
      return own.remotes.map(&:to_s) if own.respond_to?(:remotes)

      usual = @gemfile && !dependency.instance_of?(Gem::Dependency) ? @gemfile.sources : @wishes.sources
      remotes = locked.respond_to?(:remotes) ? locked.remotes.map(&:to_s) : []
      remotes.empty? ? usual : remotes.map { |url| usual.find { _1.sub(%r{//[^/]*@}, '//') == url } || url }
    end

    #: (String, Array[String]) -> Array[Candidate]
    def listed(name, urls)
      raise Obstacle, "invalid name of a gem: #{name}" unless name.match?(Gem::Specification::VALID_NAME_PATTERN)
      raise Obstacle, "the gem #{name} has no source: add a line 'source' to the Gemfile" if urls.empty?

      found = urls.lazy.map { compact(name, _1) || marshalled(name, _1) }.find(&:any?)
      found or raise Obstacle, "no such gem: #{name}, in #{urls.map { _1.sub(%r{//[^/]*@}, '//') }.join(', ')}"
    end

    # The compact index has a line for each version.
    #: (String, String) -> Array[Candidate]?
    def compact(name, url)
      text = Installer.download(url, "info/#{name}")
      return unless text&.match?(/^---$/)

      text.force_encoding(Encoding::UTF_8).split(/^---\n/).last.to_s.lines(chomp: true).filter_map do |line|
        version, platform, needs, fields = Gem::Resolver::APISet::GemParser.new.parse(line)
        next if platform || !Gem::Version.correct?(version)

        Candidate.new(name, version, needs.map { Gem::Dependency.new(*_1) }, [url]).tap do |candidate|
          candidate.checksum = fields.to_h['checksum']&.first
          candidate.required_ruby_version = Gem::Requirement.new(fields.to_h['ruby'])
        end
      end
    end

    # A source that `gem generate_index` has made has one list, and a file for each version.
    #: (String, String) -> Array[Candidate]
    def marshalled(name, url)
      @lists[url] ||= Installer.download(url, 'specs.4.8.gz')&.then { Gem::SafeMarshal.safe_load(Zlib.gunzip(_1)) } || []
      @lists[url].select { |it, _, platform| it == name && platform == 'ruby' }.filter_map do |_, version|
        packed = Installer.download(url, "quick/Marshal.4.8/#{name}-#{version}.gemspec.rz") or next
        spec = Gem::SafeMarshal.safe_load(Zlib.inflate(packed))
        Candidate.new(name, version, spec.runtime_dependencies, [url]).tap { _1.required_ruby_version = spec.required_ruby_version }
      end
    end
  end
end
