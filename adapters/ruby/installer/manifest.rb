# frozen_string_literal: true

module Installer
  # Unpacks the gems, and describes them for `runtime/minicloud/installed.rb`.
  class Manifest
    OUTPUT = '/out/files' #: String
    # Where a task sees that folder.
    ROOT = '/.image/.minicloud/ruby' #: String

    #: (Wishes, Hash[String, Package | Gem::Specification]) -> void
    def initialize(wishes, gems)
      @gemfile = wishes.gemfile
      @gems = gems
      @versions = Selection::BUILT_IN.transform_values(&:to_s)
      @programs = {}
    end

    # Returns the names of the programs.
    #: () -> Array[String]
    def write
      FileUtils.mkdir_p("#{OUTPUT}/gems/specifications")
      bundled = Standard.bundled.reject { @gems.key?(_1.name) }
      bundled_path = bundled.flat_map { describe(_1, "#{ROOT}/bundled/#{_1.full_name}") }
      load_path = @gems.values.flat_map { _1.is_a?(Package) ? unpack(_1) : describe(_1, @gemfile.in_image(_1.full_gem_path)) }

      manifest = { load_path:, bundled_path:, versions: @versions, programs: @programs, gemfile: @gemfile&.path, requires: }
      File.binwrite("#{OUTPUT}/manifest", Marshal.dump(manifest))
      @programs.keys
    end

    private

    #: (Package) -> Array[String]
    def unpack(package)
      name = package.spec.full_name
      package.unpack("#{OUTPUT}/gems/gems/#{name}")
      File.write("#{OUTPUT}/gems/specifications/#{name}.gemspec", package.spec.tap { _1.extensions = [] }.to_ruby_for_cache)
      describe(package.spec, "#{ROOT}/gems/gems/#{name}")
    end

    # Returns its part of the load path.
    #: (Gem::Specification, String) -> Array[String]
    def describe(spec, folder)
      @versions[spec.name] = spec.version.to_s
      spec.executables.each { @programs[_1] = "#{folder}/#{spec.bindir}/#{_1}" }
      spec.raw_require_paths.map { File.expand_path(_1, folder) }
    end

    # What `Bundler.require` loads.
    #: () -> Array[[String, Array[Symbol], Array[String | true]?]]
    def requires
      listed = @gemfile&.dependencies&.select { @versions.key?(_1.name) } || []
      listed.map { [_1.name, _1.groups, _1.autorequire] }
    end
  end
end
