# frozen_string_literal: true

# Follows the commands `gem` and `bundle` of a Dockerfile. Writes the gems to /out/files, and /out/report.json.
require 'js.so'
require 'fileutils'
require 'json'
require 'rubygems'

# Chooses and unpacks the gems of an image. It runs during the build, inside WebAssembly.
module Installer
  # What keeps the project from running. Its message says what to do.
  class Obstacle < StandardError; end

  @report = { obstacles: [], notes: [], programs: [] }

  class << self
    attr_reader :report #: Hash[Symbol, Array[String]]

    #: (Hash[String, untyped]) -> void
    def run(request)
      wishes = Wishes.new
      request['installs'].each_with_index { |install, index| wishes.follow(install, "/stages/#{index}") }

      selection = Selection.new(wishes, request['skip'])
      report[:programs] = Manifest.new(wishes, selection.gems).write if report[:obstacles].empty?
    rescue Obstacle => e
      report[:obstacles] << e.message
    ensure
      File.write('/out/report.json', JSON.generate(report.transform_values { |all| all.map(&:scrub) }))
    end

    # Returns nil for a file that the source does not have.
    #: (String, String) -> String?
    def download(source, path)
      JS.eval("#{source} #{path}")
      answer = JS.global.to_s.b
      raise Obstacle, answer[1..].force_encoding(Encoding::UTF_8) if answer.start_with?('!')

      answer.byteslice(1..) if answer.start_with?('+')
    end
  end
end

%w[system standard wishes gemfile sources package selection manifest].each { require_relative _1 }
Installer.run(JSON.parse(File.read('/request.json')))
